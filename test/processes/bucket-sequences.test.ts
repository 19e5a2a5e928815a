/** Random sequences of what operators and platforms do to a single process whose data lives in a bucket on MinIO. */
import { cpSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { type Random, seededRandom } from '../../runtime/src/simulation/random.ts'
import type { Patch } from '../contract/patches.ts'
import { testSeed } from '../seed.ts'
import { type Machine, Platform } from './disposable.fixture.ts'
import { type Minio, startMinio } from './minio.fixture.ts'

let minio: Minio
let cutOff: Machine | undefined
beforeAll(async () => {
  minio = await startMinio()
})
afterEach(() => {
  minio.fault = undefined
  cutOff = undefined
})
afterAll(() => minio.stop())

async function startOnStaleFolder(platform: Platform, data: string): Promise<Machine> {
  const machine = platform.launch({ data })
  expect(await machine.send(), 'a stale folder serves').toEqual(platform.expected)
  await machine.whenPrinted('is not current, so the current data')
  return machine
}

/** Each operation takes the running machine, and returns the one that serves afterwards. */
const operations: Record<string, (platform: Platform, old: Machine, random: Random) => Promise<Machine>> = {
  async 'restart on the same disk'(platform, old, random) {
    await old.stop(random.pick(['SIGTERM', 'SIGKILL']))
    return platform.launch({ data: old.data })
  },
  async 'kill, and lose the disk'(platform, old) {
    await platform.whenStored()
    await old.stop('SIGKILL')
    const next = platform.launch()
    await next.whenPrinted('did not shut down cleanly')
    return next
  },
  async 'move, and return to the old disk'(platform, old) {
    await old.stop()
    expect(await (await platform.write(platform.launch())).stop()).toBe(0)
    const withoutRestore = platform.launch({ data: old.data, restore: undefined })
    expect(String(await withoutRestore.send()), 'a stale folder serves').toContain('is not current')
    return startOnStaleFolder(platform, old.data)
  },
  async 'start from an older snapshot'(platform, old) {
    await old.stop()
    const data = platform.newPath()
    cpSync(old.data, data, { recursive: true })
    await (await platform.write(platform.launch({ data: old.data }))).stop()
    return startOnStaleFolder(platform, data)
  },
  async 'overlap with a handover'(platform, old) {
    const next = await platform.write(platform.launch())
    expect(await old.send('late'), old.stderr + next.stderr).toContain('handed its data over')
    expect(await old.stop()).toBe(0)
    return next
  },
  async 'overlap during an outage'(platform, old) {
    await platform.whenStored()
    cutOff = old
    const displaced = await old.send('displaced')
    const next = await platform.write(platform.launch())
    await platform.whenStored()
    cutOff = undefined
    await old.whenPrinted('the displaced writes are stored in timeline')
    expect(await old.send('late')).toContain('is not current')
    expect(await old.stop(), 'leave hides a loss').toBe(1)
    const [, timeline] = /stored in timeline (\S+)/.exec(old.stderr) ?? []
    expect(await minio.objects(platform.url)).toContain(`${platform.url}/displaced/${timeline}.keep`)
    const drill = platform.launch({ restore: platform.url, timeline, drill: true })
    expect(await drill.send()).toEqual(displaced)
    await drill.stop()
    return next
  },
  async 'start two at once'(platform, old) {
    await old.stop()
    const pair = [0, 1].map(() => platform.launch({ backup: { handover: false } }))
    const reads = pair.map(machine => machine.send().then(() => machine))
    const winner = await platform.write(await Promise.race(reads))
    await winner.stop()
    await Promise.all(reads)
    await (await platform.write(pair.find(machine => machine !== winner) as Machine)).stop()
    return platform.launch()
  },
  async 'restore a backup, and leave the option'(platform, old) {
    const [restore, entries] = [platform.newPath(), [...platform.expected]]
    await old.send(`backup ${restore}`)
    await (await platform.write(old)).stop()
    platform.options = { ...platform.options, restore }
    platform.expected = entries
    const restored = await platform.write(platform.launch())
    await restored.stop()
    expect(restored.stderr).toContain('To undo this')
    return platform.launch()
  },
  async 'drill while production is stopped'(platform, old) {
    await old.stop()
    const objects = await minio.objects(platform.url)
    const drill = platform.launch({ restore: platform.url, drill: true })
    expect(await drill.send('drill')).toEqual([...platform.expected, 'drill'])
    await drill.stop()
    const again = platform.launch({ data: drill.data })
    expect(await again.send()).toContain('drill')
    await again.stop()
    expect(await minio.objects(platform.url)).toEqual(objects)
    return platform.launch()
  },
  async 'start empty without restore'(platform, old) {
    await old.stop()
    expect(await platform.launch({ restore: undefined }).send('side')).toContain('no new cluster was created')
    const empty = platform.launch({ restore: undefined, backup: { handover: false } })
    expect(await empty.send('side')).toContain('no new cluster was created')
    return platform.launch()
  },
}

async function runSequence(seed: string, patches: readonly Patch[] = []): Promise<void> {
  const random = seededRandom(seed)
  const network = random.fork('network')
  const platform = new Platform(`${await minio.createBucket()}/app`, patches)
  platform.options = { ...platform.options, backup: { ...platform.options.backup, handover: true } }
  let machine = await platform.write(platform.launch())
  for (const [name, operation] of random.shuffle(Object.entries(operations))) {
    const fault = random.pick(['normal', 'slow', 'lose-response'] as const)
    // Signatures tolerate 15 minutes.
    platform.clockOffsetMs = random.pick([0, -600_000, 600_000])
    console.log(`${name}; network: ${fault}; clock: ${platform.clockOffsetMs} ms`)
    minio.fault = ({ method, headers }) => {
      if (cutOff && headers['user-agent']?.includes(cutOff.name)) return 'reset'
      return fault !== 'normal' && method === 'PUT' && network.chance(0.2) ? fault : undefined
    }
    machine = await platform.write(await operation(platform, machine, random))
  }
  await machine.stop()
  await platform.write(platform.launch())
}

const timeout = 900_000

test.for([1, 2])(
  '[HD1, HD2, HD3, HD4, HD5, HD12, HD13, HD15, HD23, HD27] sequence %i loses no write silently',
  { timeout },
  number => runSequence(`${testSeed} ${number}`),
)

test.for([
  [
    'any folder of the current timeline continues',
    'decision',
    "\\? verified : 'stale'",
    "? verified : 'current'",
    'a stale folder serves',
  ],
  [
    'requests are not recorded',
    'decision',
    'new Set\\(\\[...head.requests, ...writer.requests\\]\\)',
    'head.requests',
    'has other entries',
  ],
  [
    'a shutdown stores no last point',
    'active-writer',
    'lastPoint\\s+\\.flushAndDisconnect\\(isDisposable, beforeDisconnect\\)',
    'Promise.resolve(true)',
    /has other entries|stale folder|deeply equal|To undo this/,
  ],
] as const)(
  '[HD2, HD3, HD5] a sequence finds the planted bug that %s',
  { timeout },
  async ([, file, pattern, replacement, finding]) => {
    const patch = { file: `cluster/src/backup/head/${file}.ts`, pattern, replacement }
    await expect(runSequence('planted 1', [patch])).rejects.toThrow(finding)
  },
)
