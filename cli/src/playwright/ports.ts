/**
 * Reserves a block of ports against other workers and test runs on this machine. Probing is not enough, because a
 * killed node's port looks free.
 */
import { createServer, type Server } from 'node:net'

const blockSize = 10

export interface Reservation {
  readonly base: number
  /** Listens on the last port of the block. The reservation ends with it, or with the process. */
  readonly lock: Server
}

/** The default range is below the ports that the system assigns to outgoing connections. */
export async function reservePorts(range = '20000-29999'): Promise<Reservation> {
  const [, from, to] = /^(\d+)-(\d+)$/.exec(range) ?? []
  // Aligned blocks have the same lock in runs whose ranges overlap.
  const first = Math.ceil(Number(from) / blockSize)
  const count = Math.floor((Number(to) + 1) / blockSize) - first
  if (!(count > 0 && first > 0 && Number(to) <= 65_535))
    throw new Error(`SYNOD_TEST_PORTS is ${range}; set it to a range of ports such as 20000-20099`)
  const offset = Math.floor(Math.random() * count)
  for (let tried = 0; tried < count; tried++) {
    const base = blockSize * (first + ((offset + tried) % count))
    const lock = await listen(base + blockSize - 1)
    if (lock === undefined) continue
    const probes = await Promise.all(Array.from({ length: blockSize - 1 }, (_, at) => listen(base + at)))
    await Promise.all(probes.map(close))
    if (!probes.includes(undefined)) return { base, lock }
    await close(lock)
  }
  throw new Error(
    `no ${blockSize} consecutive ports in ${range} are free; set SYNOD_TEST_PORTS to another range`,
  )
}

function listen(port: number): Promise<Server | undefined> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy())
    server.once('error', () => resolve(undefined)).listen(port, '127.0.0.1', () => resolve(server))
  })
}

function close(server: Server | undefined): Promise<unknown> | undefined {
  return server && new Promise(resolve => server.close(resolve))
}
