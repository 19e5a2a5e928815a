/** TCP proxies that share one link of 16 Mbit/s with a round-trip time of 70 ms. */
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

export const linkBytesPerMs = 2_000
const oneWayMs = 35

export class SlowLink {
  /** While false, the proxies forward at full speed, and count nothing. */
  isSlow = false
  /** In both directions. */
  bytes = 0
  /** The bytes that found the link busy. */
  queuedBytes = 0
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  /** By direction: when the link will have sent all that it has accepted. */
  readonly #idleAtMs = { up: 0, down: 0 }

  /** Listens on `port`, and forwards to `targetPort` of the same host. */
  async forward(host: string, port: number, targetPort: number): Promise<void> {
    const options = { noDelay: true, allowHalfOpen: true }
    const server = createServer(options, client => {
      const target = connect({ ...options, host, port: targetPort })
      this.#relay(client, target, 'up')
      this.#relay(target, client, 'down')
    })
    this.#servers.push(server)
    await once(server.listen(port, host), 'listening')
  }

  /** Ends all proxies and their connections. */
  close(): void {
    for (const server of this.#servers.splice(0)) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #relay(from: Socket, to: Socket, direction: 'up' | 'down'): void {
    let delivered: Promise<unknown> = Promise.resolve()
    const deliver = (atMs: number, action: () => unknown): void => {
      delivered = delivered.then(() => sleepUntil(atMs)).then(action)
    }
    this.#sockets.add(from)
    from.on('close', () => this.#sockets.delete(from))
    from.on('end', () => deliver(0, () => to.end()))
    from.on('error', () => deliver(0, () => to.destroySoon()))
    from.on('data', (chunk: Buffer) => {
      const sentAtMs = this.isSlow ? this.#transmit(chunk.length, direction) : 0
      deliver(sentAtMs + oneWayMs, () => to.write(chunk))
      // Reading a little ahead keeps the link busy although timers are late. Beyond that, the sender gets backpressure.
      from.pause()
      void sleepUntil(sentAtMs - oneWayMs).then(() => from.resume())
    })
  }

  /** Returns when the last byte leaves. */
  #transmit(bytes: number, direction: 'up' | 'down'): number {
    const nowMs = performance.now()
    this.bytes += bytes
    if (this.#idleAtMs[direction] > nowMs) this.queuedBytes += bytes
    this.#idleAtMs[direction] = Math.max(nowMs, this.#idleAtMs[direction]) + bytes / linkBytesPerMs
    return this.#idleAtMs[direction]
  }
}

async function sleepUntil(atMs: number): Promise<void> {
  const remainingMs = atMs - performance.now()
  if (remainingMs > 0) await sleep(remainingMs)
}
