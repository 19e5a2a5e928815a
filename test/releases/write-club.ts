/** Runs club.ts on a released library with scheduled backups, writes three batches, and kills it. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import {
  clubSize,
  datedSagaCases,
  deposit,
  sagaCases,
  writeSagas,
  writeSchedules,
  writeWallets,
  writtenAt,
} from './club-data.ts'
import type { ConfirmedByClub } from './confirmed.ts'
import { clubToday, Offices, officeOf } from './offices.ts'
import { Provider } from './provider.ts'
import { cliIn } from './released.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'
import { keepOnly, newestBackup, nextRestorePoint } from './write-backup.ts'

/** The batch `initial` is in the full backup in `data/backups`. `earlier` and `latest` are only in its restore points. */
export async function writeClub(source: string, data: string): Promise<ConfirmedByClub> {
  const program = officeOf(source, clubToday)
  const provider = new Provider({})
  const folder = join(data, 'backups')
  const settings = { provider: await provider.listen(), clockOffsetMs: writtenAt - Date.now() }
  const restorePoint = (): Promise<string> => nextRestorePoint(cliIn(source), folder, settings.clockOffsetMs)
  let app = new Offices(() => program, data, settings, clubSize)
  const writeBatch = async (batch: string): Promise<void> => {
    await writeWallets(app, batch)
    await writeSchedules(app, batch)
    await writeSagas(app, provider, batch, { ...sagaCases, ...datedSagaCases })
  }
  try {
    await app.start()
    await writeBatch('initial')
    await deposit(app, checkpointed, 'ann', 1)
    await app.stop('SIGKILL')
    app = new Offices(() => program, data, { ...settings, backup: { folder, momentsMs: 1_000 } }, clubSize)
    await app.start()
    await restorePoint()
    const base = newestBackup(folder)
    await writeBatch('earlier')
    const at = await restorePoint()
    await writeBatch('latest')
    await restorePoint()
    for (const name of ['past', 'all-runs'])
      assert.deepEqual(await app.call(0, '/runs', { key: `initial-${name}` }), [], 'no date is due yet')
    await deposit(app, logOnly, 'ann', 1)
    await app.stop('SIGKILL')
    assertMarkers(data, '*')
    keepOnly(folder, base)
    for (const name of app.names) removeRecordings(join(data, name))
    return { at, calls: provider.calls }
  } finally {
    await app.stop('SIGKILL')
    provider.close()
  }
}
