/** The delays between availability zones, and a measurement of what this machine really adds. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { percentile, type Value } from '../figures/value.ts'
import { run } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { compileRelay, DelayedNetwork } from '../harness/network.ts'
import { freePorts } from '../harness/ports.ts'

export const zoneDelays = { roundTripMs: 1, fsyncDelayMs: 1 } as const
const roundTripSamples = 500

export interface Zones {
  /** Each system has its own network, so that its delays are reported separately. */
  createNetwork(): DelayedNetwork
  /** The delays that were achieved without load. */
  readonly values: readonly Value[]
}

/** Child processes must already inherit the fsync delay. */
export async function prepareZones(): Promise<Zones> {
  const folder = scratchFolder('zones')
  const relay = await compileRelay(folder)
  const createNetwork = (): DelayedNetwork => new DelayedNetwork(relay, zoneDelays.roundTripMs)
  const roundTripMs = await addedRoundTripMs(createNetwork())
  const fsyncMs = await addedFsyncMs(join(folder, 'probe'))
  return {
    createNetwork,
    values: [
      { what: 'added to a round trip without load, median', ours: 1_000 * roundTripMs, unit: 'µs' },
      { what: 'added to an fsync without load, median', ours: 1_000 * fsyncMs, unit: 'µs' },
    ],
  }
}

async function addedRoundTripMs(network: DelayedNetwork): Promise<number> {
  const port = await freePorts(2)
  const echo = createServer({ noDelay: true }, socket => socket.pipe(socket)).listen(port, '127.0.0.1')
  await once(echo, 'listening')
  try {
    await network.forward([[port + 1, port]])
    return (await medianRoundTripMs(port + 1)) - (await medianRoundTripMs(port))
  } finally {
    echo.close()
    await network.close()
  }
}

async function medianRoundTripMs(port: number): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  const durationsMs: number[] = []
  while (durationsMs.length < roundTripSamples) {
    const startMs = performance.now()
    socket.write('.')
    await once(socket, 'data')
    durationsMs.push(performance.now() - startMs)
  }
  await once(socket.end(), 'close')
  return percentile(durationsMs, 0.5)
}

async function addedFsyncMs(file: string): Promise<number> {
  const args = [join(import.meta.dirname, '../loads/fsync-probe.ts'), JSON.stringify({ file })]
  const medianMs = async (env: NodeJS.ProcessEnv): Promise<number> =>
    Number(await run(process.execPath, args, { timeoutMs: 60_000, env }))
  return (await medianMs(process.env)) - (await medianMs({ ...process.env, LD_PRELOAD: '' }))
}
