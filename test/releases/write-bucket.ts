/**
 * Runs one process of studio.ts on a released library, with encrypted backups in a bucket. It loses its disk twice, so
 * the prefix has three timelines. Each appends to the ledger `markers`:
 *
 * 1. The original timeline has `first`, the restore point `originalAt`, and `second`. It ends with a shutdown.
 * 2. An automatic restore adds `third`, the restore point `forkAt`, and `abandoned`. It ends with a crash.
 * 3. A restore of `forkAt` adds `last`. It ends with a crash.
 *
 * From 0.5.0 on, the prefix also has a head, which names the third timeline.
 */
import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { runProgram } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { ConfirmedByBucket } from './confirmed.ts'
import { MockBucket } from './mock-bucket.ts'
import { Offices, officeOf, studioToday } from './offices.ts'
import { Provider } from './provider.ts'
import { cliIn } from './released.ts'
import { removeRecordings } from './stored-files.ts'
import type { StudioSettings } from './studio.ts'
import { nextRestorePoint } from './write-backup.ts'
import { assertLeaseHeld, shortLease, writeOpenRuns, writerSettings } from './write-studio.ts'

const prefix = 's3://backups/studio'

/** `data` receives `bucket/`, `identity.txt`, and the last data folder. */
export async function writeBucket(source: string, data: string): Promise<ConfirmedByBucket> {
  const [program, command] = [officeOf(source, studioToday), cliIn(source)]
  const provider = new Provider({})
  const settings = await writerSettings(provider)
  const bucket = new MockBucket(join(data, 'bucket'), settings.clockOffsetMs)
  await bucket.listen()
  const identity = join(data, 'identity.txt')
  const backup = {
    folder: prefix,
    momentsMs: 1_000,
    encryption: { recipients: [await createIdentity(source, identity)] },
  }
  const create = (point: Partial<StudioSettings> = {}): Offices =>
    new Offices(() => program, data, { ...settings, backup, restore: prefix, identity, ...point }, 1)
  let app = create()
  const replaceMachine = async (signal: NodeJS.Signals, point?: Partial<StudioSettings>): Promise<void> => {
    await app.stop(signal)
    rmSync(join(data, 'n1'), { recursive: true })
    app = create(point)
    await app.start()
  }
  const restorePoint = (): Promise<string> =>
    nextRestorePoint(command, prefix, settings.clockOffsetMs, '--identity', identity)
  const mark = (entry: string): Promise<string> =>
    app.call(0, '/append', { key: 'markers', entry }).then(restorePoint)
  const list = async (): Promise<ConfirmedByBucket['ranges']> =>
    JSON.parse(
      await outputOf(runProgram(command, 'backup', '--list', prefix, '--identity', identity, '--json')),
    )
  const timelines = async (): Promise<string[]> => [
    ...new Set((await list()).map(({ timeline }) => timeline)),
  ]
  try {
    await app.start()
    const originalAt = await mark('first')
    let forkAt = ''
    const { films } = await writeOpenRuns({ app, provider }, async () => {
      await mark('second')
      await replaceMachine('SIGTERM')
      forkAt = await mark('third')
      await mark('abandoned')
      await replaceMachine('SIGKILL', { at: forkAt, timeline: (await timelines())[1], ...shortLease })
      // The remaining runs are then only in the segments after the full backup.
      await restorePoint()
      return { app, provider }
    })
    await mark('last')
    await assertLeaseHeld(app)
    await app.stop('SIGKILL')
    removeRecordings(join(data, 'n1'))
    const [, abandonedTimeline = '', ...later] = await timelines()
    assert.equal(later.length, 1, 'the prefix has three timelines')
    return { films, backup, originalAt, forkAt, abandonedTimeline, ranges: await list() }
  } finally {
    await app.stop('SIGKILL')
    provider.close()
    bucket.close()
  }
}

/** Writes a private key with the release's copy of age, and returns its recipient. */
async function createIdentity(source: string, file: string): Promise<string> {
  const age = createRequire(join(source, 'cluster/package.json'))('age-encryption')
  const identity: string = await age.generateX25519Identity()
  writeFileSync(file, `${identity}\n`)
  return age.identityToRecipient(identity)
}
