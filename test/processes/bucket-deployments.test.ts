/** Deployments of a single process on disposable machines that fail, overlap or are rolled back, with backups on MinIO. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { SegmentedLog } from '../../cluster/src/backup/archive-log.ts'
import { Bucket } from '../../cluster/src/backup/storage/bucket.ts'
import { formatTimestamp, parseTimestamp } from '../../cluster/src/backup/time-format.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { seededRandom } from '../../runtime/src/simulation/random.ts'
import type { Patch } from '../contract/patches.ts'
import { testSeed } from '../seed.ts'
import {
  type BucketRequest,
  bucketRequestOf,
  Orchestrator,
  readsHeadRecord,
  readsSegment,
} from './bucket-deployments.fixture.ts'
import { until } from './cluster.fixture.ts'
import { type Machine, Platform } from './disposable.fixture.ts'
import { type Minio, startMinio } from './minio.fixture.ts'

let minio: Minio
beforeAll(async () => {
  minio = await startMinio()
})
afterEach(() => {
  minio.fault = undefined
})
afterAll(() => minio.stop())

const leaseMs = 6_000
const [oldSecret, newSecret, previewSecret] = ['o', 'n', 'p'].map(letter => letter.repeat(40))
/** The pause between the calls of a client. */
const paceMs = 50

/** With the settings of docs/how-to/deploy.md, except for a shorter lease. */
async function newPlatform(patches: readonly Patch[] = []): Promise<Platform> {
  const platform = new Platform(`${await minio.createBucket()}/app`, patches)
  const backup = { ...platform.options.backup, leaseMs, handover: true }
  platform.options = { ...platform.options, backup, secret: oldSecret, deadlineMs: 60_000 }
  return platform
}

/** Fails if the machine rejects a single call before the action has ended. */
async function whileWriting(platform: Platform, machine: Machine, action: () => Promise<void>) {
  let isDone = false
  const write = async (): Promise<void> => {
    for (; !isDone; await sleep(4 * paceMs)) await platform.write(machine)
  }
  const ended = action().finally(() => {
    isDone = true
  })
  await Promise.all([write(), ended])
}

/** Returns a time that selects exactly the writes so far, whatever is written afterwards. */
async function recoveryTime(platform: Platform): Promise<string> {
  await platform.whenStored()
  const atMs = await platform.storedUntilMs()
  await until('its second is over', () => Date.now() > atMs)
  return new Date(atMs).toISOString()
}

/** Each operation ends when the platform has removed every process that it does not keep. */
const operations = {
  'a successful deployment': orchestrator => orchestrator.deploy(),
  async 'a failed health check, and SIGTERM'(orchestrator) {
    const { machine } = await orchestrator.startBeside()
    expect(await machine.stop(), machine.stderr).toBe(0)
  },
  async 'a failed health check, and SIGKILL'(orchestrator) {
    const { machine } = await orchestrator.startBeside()
    await orchestrator.platform.whenStored()
    await machine.stop('SIGKILL')
  },
  async 'a cancellation during the download'(orchestrator) {
    const { platform, current, random } = orchestrator
    await platform.whenStored()
    await whileWriting(platform, current.machine, async () => {
      const { machine } = await orchestrator.launch()
      let isDownloading = false
      orchestrator.fault = request => {
        if (!request.agent.includes(machine.name) || !readsSegment(request)) return undefined
        isDownloading = true
        return 'hang'
      }
      await until('the download has started', () => isDownloading)
      await machine.stop(random.pick(['SIGTERM', 'SIGKILL']))
      // A writer finds a request for a handover with its next record.
      await platform.whenStored()
    })
  },
  async 'a kill just after the request for a handover'(orchestrator) {
    const { platform } = orchestrator
    const { writer } = await platform.head()
    const { machine } = await orchestrator.launch()
    await until('the new process has asked for the handover', async () => {
      const head = await platform.head()
      return head.successor !== undefined || head.writer?.id !== writer?.id
    })
    await machine.stop('SIGKILL')
    await until(
      'the old one has ended the request',
      async () => (await platform.head()).successor === undefined,
    )
  },
  async 'a one-off script'({ platform }) {
    const script = await platform.write(platform.launch())
    expect(await script.stop(), script.stderr).toBe(0)
  },
  async 'a preview with another secret'(orchestrator) {
    await whileWriting(orchestrator.platform, orchestrator.current.machine, async () => {
      const { machine } = await orchestrator.launch({ secret: previewSecret, acceptedSecret: undefined })
      expect([await machine.whenExited(), machine.stderr]).toEqual([
        1,
        expect.stringContaining('has another secret'),
      ])
    })
  },
  'a step of a secret rotation'(orchestrator) {
    const { secret, acceptedSecret } = orchestrator.platform.options
    if (acceptedSecret === undefined) return orchestrator.deploy({ acceptedSecret: newSecret })
    return orchestrator.deploy(
      secret === oldSecret ? { secret: newSecret, acceptedSecret: oldSecret } : { acceptedSecret: undefined },
    )
  },
  async 'a recovery that overlaps the old process'(orchestrator) {
    const { platform, current } = orchestrator
    const at = await recoveryTime(platform)
    const entries = [...platform.expected]
    await platform.write(current.machine)
    platform.expected = entries
    await orchestrator.deploy({ at })
  },
  async 'a crash'({ platform, current }) {
    await platform.whenStored()
    await current.machine.stop('SIGKILL')
  },
  async 'a suspension'({ platform, current: { machine } }) {
    machine.signal('SIGSTOP')
    const expiryMs = Date.now() + leaseMs
    await until('the lease has expired', () => Date.now() > expiryMs + 1_000)
    // As on a platform that wakes a machine for a request, the call is already waiting.
    const firstCall = platform.write(machine)
    machine.signal('SIGCONT')
    await firstCall
  },
} satisfies Record<string, (orchestrator: Orchestrator) => Promise<void>>
type Operation = keyof typeof operations

async function runSequence(seed: string, names: readonly Operation[], patches: readonly Patch[] = []) {
  const random = seededRandom(seed)
  const orchestrator = new Orchestrator(await newPlatform(patches), minio, random.fork('platform'))
  await orchestrator.deploy()
  // The last deployment shows that the bucket, and not only the folder, has the writes.
  for (const name of [...random.shuffle(names), 'a successful deployment'] as const) {
    const startMs = performance.now()
    await operations[name](orchestrator)
    orchestrator.fault = undefined
    const endMs = performance.now()
    const outcome = await orchestrator.recover()
    const [took, recovery] = [endMs - startMs, performance.now() - endMs].map(ms => (ms / 1_000).toFixed(1))
    console.log(`${name} (${took} s): ${outcome} after ${recovery} s`)
  }
}

test.for([1, 2])(
  '[HD22, HD23, HD24, HD25, HD26, HD27] after each operation of sequence %i, one process serves all acknowledged writes',
  number => {
    const rotation = 'a step of a secret rotation'
    return runSequence(`${testSeed} ${number}`, [
      ...(Object.keys(operations) as Operation[]),
      rotation,
      rotation,
    ])
  },
)

test('[HD22] a sequence finds the planted bug that a replaced process never exits', async () => {
  const patch = {
    file: 'cluster/src/backup/head/writer-phase.ts',
    pattern: "\\? 'ending' : phase",
    replacement: '? phase : phase',
  }
  await expect(runSequence('planted', ['a failed health check, and SIGTERM'], [patch])).rejects.toThrow(
    'neither serves nor exits',
  )
})

test('[HD22] the old process resumes if its replacement is killed before its first restore point', async () => {
  const platform = await newPlatform()
  const old = await platform.write(platform.launch())
  await platform.whenStored()
  const next = platform.launch()
  minio.fault = ({ method, url }) => (method === 'PUT' && url?.includes('.delta') ? 'hang' : undefined)
  expect(await next.send()).toEqual(platform.expected)
  await old.whenPrinted('has handed its data over')
  await next.stop('SIGKILL')
  minio.fault = undefined
  await old.whenPrinted('has the claim on its backups again')
  await platform.write(old)
})

test('[HD29, HD30] the old process resumes before the restart of a broken release, which then waits', async () => {
  const platform = await newPlatform()
  const old = await platform.write(platform.launch())
  await platform.whenStored()
  expect(await platform.launch({ isBroken: true }).whenExited()).toBe(1)
  const restarted = platform.launch({ isBroken: true })
  await old.whenPrinted('has the claim on its backups again')
  await restarted.whenPrinted('an earlier takeover has failed')
  await platform.write(old)
  expect(await restarted.whenExited()).toBe(1)
  await until('the second failure is recorded', async () => (await platform.head()).backoff?.failures === 2)
  // The head shows that claim before its writer has received the response.
  await expect.poll(() => old.stderr.match(/has the claim on its backups again/g)).toHaveLength(2)
  await platform.write(old)
  await old.stop()
  await platform.write(platform.launch())
})

test('[HD27] a crashed folder stores and reports its unstored writes, and then serves the current data', async () => {
  const platform = await newPlatform()
  const crashed = await platform.write(platform.launch())
  await platform.whenStored()
  minio.fault = ({ url }) => (url?.includes('app-head') ? undefined : 'reset')
  const displaced = await crashed.send('unstored')
  expect(displaced).toEqual([...platform.expected, 'unstored'])
  await crashed.stop('SIGKILL')
  minio.fault = undefined
  await platform.write(platform.launch())
  await platform.whenStored()

  const restarted = await platform.write(platform.launch({ data: crashed.data }))
  await restarted.whenPrinted(`that folder is stored in ${platform.url}/displaced/`)
  expect(restarted.stderr).toContain(`may lack the last writes of ${crashed.data}`)
  expect(await minio.objects(`${platform.url}/displaced`)).toHaveLength(1)
  const drill = platform.launch({ restore: `${platform.url}/displaced`, drill: true })
  expect(await drill.send()).toEqual(displaced)
  await platform.write(restarted)
})

/** Repeats the last restore point of a stopped writer, which is much faster than a day of writes. */
async function addSegments(platform: Platform, count: number): Promise<void> {
  const storage = new Bucket()
  onTestFinished(() => storage.close())
  const log = new SegmentedLog({ storage, recipients: undefined, spoolOf: String, sizeOf: () => 1 })
  const { point } = await platform.head()
  const { cursor, atMs, cuts } =
    (await log.findEnd(`${platform.url}/${point?.file}`)) ?? expect.fail('the backup has no segments')
  let added = 0
  const add = async (): Promise<void> => {
    while (added < count) {
      const end = { ...cursor, segments: cursor.segments + added++ }
      await log.append(end, Buffer.alloc(0), { type: 'moment', atMs, cuts })
    }
  }
  await Promise.all(Array.from({ length: 8 }, add))
}

test('[HD26] while no process serves, a handover makes few requests, however many segments there are', async () => {
  const platform = await newPlatform()
  const first = await platform.write(platform.launch())
  await platform.whenStored()
  await first.stop()
  await addSegments(platform, 2_000)
  const old = await platform.write(platform.launch({ data: first.data }))
  await platform.whenStored()
  expect((await platform.head()).point?.segments).toBeGreaterThan(2_000)

  const requests: BucketRequest[] = []
  const listsSegments = ({ url }: BucketRequest): boolean => /prefix=[^&]*\.log\//.test(url)
  minio.fault = incoming => {
    const request = bucketRequestOf(incoming)
    requests.push(request)
    // The old process lists its segments just before it stops serving. The delay lets a call show that it still serves.
    return listsSegments(request) ? 'slow' : undefined
  }
  const next = platform.launch()
  const firstCall = next
    .send()
    .then(entries => ({ entries, count: requests.length, atMs: performance.now() }))
  let lastCall = { count: 0, atMs: 0 }
  let rejected = ''
  for (let calls = 0; next.isRunning(); calls++, await sleep(paceMs)) {
    // Many more writes would start a new backup, which has few segments.
    const entry = calls % 20 === 0 ? `call ${calls}` : ''
    const sent = { count: requests.length, atMs: performance.now() }
    if (typeof (await old.send(entry)) === 'string') {
      rejected = entry
      break
    }
    if (entry !== '') platform.expected.push(entry)
    lastCall = sent
  }
  const { entries, count, atMs } = await firstCall
  // The outcome of the write that met the handover is indefinite.
  expect([platform.expected, [...platform.expected, rejected]]).toContainEqual(entries)
  expect(requests.slice(0, lastCall.count).filter(readsSegment).length).toBeGreaterThan(2_000)

  const outage = requests.slice(lastCall.count, count)
  const polls = 2 * outage.filter(readsHeadRecord).length
  const listing = outage
    .map(({ agent, method, url }) => `${agent.includes(old.name) ? 'old' : 'new'} ${method} ${url}`)
    .join('\n')
  console.log(
    `no process served for ${Math.round(atMs - lastCall.atMs)} ms: ${outage.length} requests, of which ${polls} read the head`,
  )
  expect(outage.filter(listsSegments), listing).toEqual([])
  expect(outage.filter(readsSegment).length, listing).toBeLessThanOrEqual(3)
  expect(outage.length - polls, listing).toBeLessThanOrEqual(20)
})

test('[BU139] after a failed release, the restart of the old one replays none of the earlier segments', async () => {
  const platform = await newPlatform()
  const first = await platform.write(platform.launch())
  await platform.whenStored()
  await first.stop()
  await addSegments(platform, 100)
  const old = await platform.write(platform.launch({ data: first.data }))
  await platform.whenStored()
  const long = (await platform.head()).point ?? expect.fail('the head has no point')
  expect(long.segments).toBeGreaterThan(100)
  const release = await platform.write(platform.launch())
  await until('a full backup has followed the delta', async () => {
    const { file = '' } = (await platform.head()).point ?? {}
    return file !== long.file && file.endsWith('.synod')
  })
  await release.stop()
  await old.whenExited()
  const reads: BucketRequest[] = []
  minio.fault = incoming => void reads.push(bucketRequestOf(incoming))
  await platform.write(platform.launch({ data: old.data }))
  // The last one shows that the bucket still has the writes of the outdated folder (HD27).
  expect(reads.filter(request => readsSegment(request) && request.url.includes(long.file))).toHaveLength(1)
})

/** The parts of the line that a restore prints. */
async function reportOf(machine: Machine) {
  await machine.whenPrinted('restoring ')
  const [, reached = '', file, rest = ''] =
    /restoring (.+?), from (\S+); (.*)/.exec(machine.stderr) ?? expect.fail(machine.stderr)
  const [, since = ''] = /writes since (\S+ \S+ \S+)/.exec(rest) ?? []
  return { reachedMs: parseTimestamp(reached, 0), file, rest, sinceMs: parseTimestamp(since, 0) }
}

test('[BU104] a restore reports its time and its gap after a clean stop, after a crash, and with "at"', async () => {
  const platform = await newPlatform()
  await (await platform.write(platform.launch())).stop()
  const { point } = await platform.head()
  const afterStop = await platform.write(platform.launch())
  expect(await reportOf(afterStop)).toMatchObject({
    reachedMs: point?.atMs,
    file: `${platform.url}/${point?.file}`,
    rest: expect.stringContaining('no write of that process is missing'),
  })

  const at = await recoveryTime(platform)
  const entries = [...platform.expected]
  const beforeWriteMs = Date.now()
  await platform.write(afterStop)
  await platform.whenStored()
  const storedMs = await platform.storedUntilMs()
  await afterStop.stop('SIGKILL')
  const afterCrash = await platform.write(platform.launch())
  const crash = await reportOf(afterCrash)
  expect(crash.rest).toMatch(/did not shut down cleanly, so its writes since .* may be missing/)
  expect(crash.reachedMs).toBeGreaterThanOrEqual(beforeWriteMs)
  expect(crash.sinceMs, 'the gap includes the idle time').toBeGreaterThanOrEqual(storedMs)

  platform.expected = entries
  const recovery = await reportOf(await platform.write(platform.launch({ at })))
  expect(recovery.rest).toContain('later writes are left out, as requested')
  expect(recovery.reachedMs).toBeGreaterThanOrEqual(point?.atMs ?? Number.NaN)
  expect(recovery.reachedMs).toBeLessThanOrEqual(Date.parse(at))
})

test('[BU104] a restore from another prefix reports its live writer', async () => {
  const source = await newPlatform()
  const writer = await source.write(source.launch())
  await source.whenStored()
  const storedMs = await source.storedUntilMs()
  const moved = (await newPlatform()).launch({ restore: source.url })
  expect(await moved.send()).toEqual(source.expected)
  const { rest, sinceMs } = await reportOf(moved)
  expect(rest).toContain(`the writer of ${source.url} has not released it and may still be running`)
  expect(rest).toContain('stop it before you start its successor')
  expect(sinceMs).toBeGreaterThanOrEqual(storedMs)
  await source.write(writer)
})

test('[BU104] each of three members reports the time that its restore has reached', async () => {
  const platform = new Platform(`${await minio.createBucket()}/app`)
  const port = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2].map(at => [`m${at}`, `127.0.0.1:${port + at}`]))
  platform.options = { ...platform.options, members, secret: oldSecret, deadlineMs: 60_000 }
  const launchAll = () => [0, 1, 2].map(at => platform.launch({ name: `m${at}` }, port + at))
  const originals = launchAll()
  const beforeWritesMs = Date.now()
  for (const machine of originals) await platform.write(machine)
  await platform.whenStored()
  await Promise.all(originals.map(machine => machine.stop('SIGKILL')))
  for (const machine of launchAll()) {
    const { reachedMs, rest } = await reportOf(await platform.write(machine))
    expect(reachedMs).toBeGreaterThanOrEqual(beforeWritesMs)
    expect(rest).toMatch(/a cluster does not record a clean shutdown, so its writes since .* may be missing/)
  }
})

test('[HD5] with alwaysRestore, staging gets the data of production on each empty folder', async () => {
  const [production, staging] = [await newPlatform(), await newPlatform()]
  staging.options = { ...staging.options, restore: production.url, secret: previewSecret }
  const writer = production.launch()
  const advanceProduction = async (): Promise<void> => {
    await production.write(writer)
    await production.whenStored()
  }
  const copyProduction = async (): Promise<Machine> => {
    staging.expected = [...production.expected]
    return staging.write(staging.launch({ alwaysRestore: true }))
  }
  await advanceProduction()
  await (await copyProduction()).stop()
  await advanceProduction()
  await copyProduction()
  await advanceProduction()
  // This one overlaps its predecessor.
  const third = await copyProduction()
  expect(await third.stop(), third.stderr).toBe(0)

  await advanceProduction()
  await (await staging.write(staging.launch({ alwaysRestore: true, data: third.data }))).stop()
  const once = await staging.write(staging.launch())
  await once.whenPrinted('have already taken effect once')
  expect(once.stderr).toContain('alwaysRestore')
})

test('[BU105] "at" selects a time in the idle period at the end of a running or crashed writer\'s backup', async () => {
  const platform = await newPlatform()
  const writer = await platform.write(platform.launch())
  await platform.whenStored()
  const entries = [...platform.expected]
  const { file, segments, atMs } = (await platform.head()).point ?? expect.fail('the head has no point')
  const idleMs = atMs + 3_000
  await until('the writer has been idle', async () => (await platform.storedUntilMs()) > idleMs)
  const drill = async (ms: number): Promise<string[] | string> => {
    const machine = platform.launch({ at: formatTimestamp(ms), drill: true })
    const result = await machine.send()
    await machine.stop()
    return result
  }
  expect(await drill(idleMs)).toEqual(entries)

  await writer.stop('SIGKILL')
  const afterCrashMs = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000
  expect((await platform.head()).point, 'an idle writer stores segments').toMatchObject({ file, segments })
  expect(await drill(idleMs)).toEqual(entries)
  await until('that time is in the past', () => Date.now() > afterCrashMs)
  expect(await drill(afterCrashMs), 'the idle period outlasts its writer').toContain(
    'has no restore point at',
  )

  // The head forgets the idle period with the first point of the next timeline.
  await (await platform.write(platform.launch())).stop()
  expect(await drill(idleMs)).toEqual(entries)
})
