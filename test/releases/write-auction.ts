/** Runs two deployments of auction.ts on a released library, and kills the second one. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { AuctionSettings } from './auction.ts'
import {
  enforceConstraints,
  firstActors,
  secondActors,
  shortDelayMs,
  startJob,
  writeActors,
  writeJobs,
  writeSales,
} from './auction-data.ts'
import { writtenAt } from './club-data.ts'
import type { ConfirmedByAuction } from './confirmed.ts'
import { auctionToday, Offices, officeOf } from './offices.ts'
import { Provider } from './provider.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'

/** `data/backup.synod` has the same data as the folders, except for the seller `logOnly`. */
export async function writeAuction(source: string, data: string): Promise<ConfirmedByAuction> {
  const program = officeOf(source, auctionToday)
  const provider = new Provider({})
  const clockOffsetMs = writtenAt - Date.now()
  const settings = { provider: await provider.listen(), clockOffsetMs, leaseMs: 120_000, replicas: 3 }
  const create = (deployment: AuctionSettings['deployment']): Offices =>
    new Offices(() => program, data, { ...settings, deployment })
  let app = create(1)
  const deploy = async (deployment: AuctionSettings['deployment']): Promise<void> => {
    // A shutdown empties the write-ahead logs, which would otherwise be most of the archive.
    await app.stop('SIGTERM')
    app = create(deployment)
    await app.start()
  }
  const writeMarker = (name: string): Promise<void> => writeActors(app, { sellers: { [name]: { name } } })
  try {
    await deploy(1)
    await writeMarker(checkpointed)
    await writeActors(app, firstActors)
    await deploy(3)
    await writeActors(app, secondActors)
    await enforceConstraints(app)
    await writeJobs({ app, provider })
    const histories = await writeSales({ app, provider })
    await deploy(3)
    const requestedMs = performance.now()
    await startJob(app, 'fees', 'delayed', { delayMs: shortDelayMs })
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    await writeMarker(logOnly)
    await app.stop('SIGKILL')

    assert.ok(performance.now() - requestedMs < shortDelayMs, 'the delay may have ended')
    assertMarkers(data, '*')
    for (const name of app.names) removeRecordings(join(data, name))
    return { histories }
  } finally {
    await app.stop('SIGKILL')
    provider.close()
  }
}
