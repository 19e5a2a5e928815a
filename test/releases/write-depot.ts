/** Runs depot.ts on a released library, and kills it while jobs wait, hold leases and await retries. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { until } from '../processes/cluster.fixture.ts'
import { writtenAt } from './club-data.ts'
import type { ConfirmedByDepot } from './confirmed.ts'
import type { DepotSettings } from './depot.ts'
import {
  activeJobs,
  clientOf,
  couriers,
  idleJobs,
  payment,
  startJob,
  untilJob,
  writeFreight,
  writeJobs,
  writeParcels,
  writeSchedules,
  writeSuccessor,
} from './depot-jobs.ts'
import { depotToday, Offices, officeOf } from './offices.ts'
import { Provider } from './provider.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'

/** The members cannot run `couriers`, so that only the worker that freezes leases them. */
const types = [
  'letters',
  'reminders',
  'cheques',
  'parcels',
  'freight',
  'flyers',
  'credits',
  'refunds',
] as const
/** It must outlast the backup. A test waits for it. */
const leaseMs = 12_000

/** `data/backup.synod` has the same runs as the folders. */
export async function writeDepot(source: string, data: string): Promise<ConfirmedByDepot> {
  const program = officeOf(source, depotToday)
  const provider = new Provider({})
  const settings = { provider: await provider.listen(), clockOffsetMs: writtenAt - Date.now() }
  const create = (lease: number): Offices =>
    new Offices(() => program, data, { ...settings, types, leaseMs: lease, replicas: 3 })
  let app = create(120_000)
  const clients: Offices[] = []
  const startClient = async (options: Partial<DepotSettings>): Promise<Offices> => {
    const client = clientOf(app, program, { ...settings, types: ['couriers'], ...options })
    clients.push(client)
    await client.start()
    return client
  }
  try {
    await app.start()
    await app.call(0, '/credit', { order: checkpointed, ...payment })
    let depot = { app, provider }
    const idle = await writeJobs(depot, 'open', idleJobs)
    const [edits, pallet] = [await writeSuccessor(depot), await writeFreight(depot)]
    // A shutdown empties the write-ahead logs, which would otherwise be most of the archive.
    await app.stop('SIGTERM')
    app = create(leaseMs)
    depot = { app, provider }
    await app.start()

    const producer = await startClient({ worker: false })
    for (const order of couriers) await startJob(producer, 'couriers', order)
    await until('the queue exists', () => app.call(0, '/pause', { name: 'couriers' }).then(() => true))
    await startClient({ freezes: true, leaseMs })
    const scheduled = await writeSchedules(depot)
    await writeParcels(depot)
    const active = await writeJobs(depot, 'open', activeJobs)
    const resumedMs = performance.now()
    await app.call(0, '/resume', { name: 'couriers' })
    await untilJob(app, { type: 'couriers', key: couriers[0] as string }, 'running')
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    await app.call(0, '/credit', { order: logOnly, ...payment })
    await app.stop('SIGKILL')

    assert.ok(performance.now() - resumedMs < leaseMs, 'the lease of the frozen worker may have expired')
    const repeated = provider.calls.filter(({ args }) => /holder|^open-in-/.test(args.order))
    assert.deepEqual(repeated, [], 'a lease in a journal has expired too early')
    assertMarkers(data, '*')
    for (const name of app.names) removeRecordings(join(data, name))
    return { jobs: [...idle, ...active], edits, pallet, scheduled }
  } finally {
    await Promise.all([app, ...clients].map(processes => processes.stop('SIGKILL')))
    provider.close()
  }
}
