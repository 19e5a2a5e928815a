/** A TCP relay on the loopback interface that can withhold data, as a broken network does. */
import { connect, createServer, type Server, type Socket } from 'node:net'

interface Connection {
  readonly client: Socket
  readonly upstream: Socket
  /** The first bytes from the client. */
  head: string
}

export class Relay {
  readonly #server: Server
  readonly #connections = new Set<Connection>()
  #isCut = false

  constructor(port: number, target: number) {
    this.#server = createServer(client => {
      const upstream = connect(target, '127.0.0.1')
      const connection: Connection = { client, upstream, head: '' }
      this.#connections.add(connection)
      client.once('data', data => {
        connection.head = String(data)
      })
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        from.on('data', data => this.#isCut || to.write(data))
        from.on('error', () => to.destroy())
        from.on('close', () => {
          this.#connections.delete(connection)
          to.end()
        })
      }
    }).listen(port, '127.0.0.1')
  }

  /** The WebSocket of the browser with this `User-Agent`. */
  socketOf(agent: string): Connection | undefined {
    return [...this.#connections].find(
      ({ head }) => head.startsWith('GET /live ') && head.includes(`User-Agent: ${agent}\r`),
    )
  }

  cut(): void {
    this.#isCut = true
  }

  /** The open connections have lost data, so they end. */
  heal(): void {
    this.#isCut = false
    for (const { client } of this.#connections) client.destroy()
  }

  close(): void {
    this.#server.close()
    this.heal()
  }
}
