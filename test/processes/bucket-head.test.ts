/** The head of a prefix on MinIO: deltas, leases, promotion, missing objects, and clusters of several members. */
import { randomBytes } from 'node:crypto'
import { cpSync, writeFileSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster } from './cluster.fixture.ts'
import { type Machine, Platform } from './disposable.fixture.ts'
import { type Minio, objectAt, startMinio } from './minio.fixture.ts'

let minio: Minio
beforeAll(async () => {
  minio = await startMinio()
})
afterEach(() => {
  minio.fault = undefined
})
afterAll(() => minio.stop())

const newPlatform = async () => new Platform(`${await minio.createBucket()}/app`)
const fullBackups = async ({ url }: Platform) =>
  (await minio.objects(url)).filter(name => name.endsWith('.synod'))

async function live(platform: Platform, options = {}): Promise<Machine> {
  const machine = await platform.write(platform.launch(options))
  expect(await machine.stop(), machine.stderr).toBe(0)
  return machine
}

async function runPrintedPromotion(text: unknown): Promise<void> {
  const [command = ''] = /backup promote \S+ --to [\w:/-]+/.exec(String(text)) ?? []
  expect(await cli(...command.split(' '))).toMatchObject({ code: 0, stderr: '' })
}

test('[BU100, BU101, BU102] starts copy no data, and read only the newest delta and its base', async () => {
  const platform = await newPlatform()
  await live(platform)
  const backups = await fullBackups(platform)
  for (let starts = 0; starts < 4; starts++) expect((await live(platform)).stderr).not.toContain('error')
  const read = new Set<string | undefined>()
  minio.fault = ({ method, url = '' }) =>
    void (method === 'GET' && read.add(/\w{8}\.(synod|delta)/.exec(url)?.[0]))
  await live(platform)
  read.delete(undefined)
  // The third is the delta that this process wrote.
  expect([read.size, await fullBackups(platform)]).toEqual([3, backups])
  expect(await cli('verify', platform.url)).toMatchObject({ code: 0 })
  for (const backup of backups) await minio.client.deleteObject(objectAt(backup))
  expect(await platform.launch().send()).toContain('which is missing')
})

test('[BU101] a process replaces a delta whose chain has lost its full backup', async () => {
  const platform = await newPlatform()
  await live(platform)
  // The next delta cannot copy this much log, so the chain gets longer.
  const second = platform.launch()
  platform.expected = (await second.send(randomBytes(80_000).toString('base64'))) as string[]
  await second.stop()
  const third = await platform.write(platform.launch())
  await platform.whenStored()
  for (const backup of await fullBackups(platform)) await minio.client.deleteObject(objectAt(backup))
  expect([await third.stop(), third.stderr]).toEqual([0, expect.stringContaining('was deleted')])
  await live(platform)
})

test.each(['synod', 'delta'])(
  '[BU103] a shutdown replaces a chain whose .%s object has lost a segment',
  async kind => {
    const platform = await newPlatform()
    await live(platform)
    const machine = await platform.write(platform.launch())
    await platform.whenStored()
    const segment = (await minio.objects(platform.url)).find(name => name.includes(`.${kind}.log/`))
    await minio.client.deleteObject(objectAt(segment ?? ''))
    expect([await machine.stop(), machine.stderr]).toEqual([0, expect.stringContaining('was deleted')])
    await live(platform)
  },
)

test('[HD20] the restore of a second application in the prefix does not displace the first', async () => {
  const platform = await newPlatform()
  const { data } = await live(platform)
  const elsewhere = platform.launch({ restore: undefined, backup: { folder: `${platform.url}-second` } })
  await elsewhere.send()
  await elsewhere.stop()
  const second = platform.launch({ restore: undefined, data: elsewhere.data })
  await second.send('second')
  await second.stop()
  const [, timeline] = /promote app\/([\da-f-]+)/.exec(second.stderr) ?? []
  const restored = platform.launch({ timeline })
  expect(await restored.send('later')).toEqual(['second', 'later'])
  await restored.stop()
  await live(platform, { data })
  expect(await platform.launch({ timeline }).send()).toContain('left over')
})

test('[HD2] a restore fails if the last stored segment is missing', async () => {
  const platform = await newPlatform()
  await live(platform)
  const last = (await minio.objects(platform.url)).findLast(name => name.includes('.synod.log/'))
  await minio.client.deleteObject(objectAt(last ?? ''))
  expect(await platform.launch().send()).toContain('lacks segment')
})

test('[HD2] without restore points, a manual backup saves the last writes, even after the clock went back', async () => {
  const platform = await newPlatform()
  const backup = { momentsMs: 0 }
  const first = platform.launch({ backup })
  await expect.poll(async () => (await platform.head()).point).toBeDefined()
  await first.stop()
  platform.clockOffsetMs = -40_000
  const machine = platform.launch({ backup, data: first.data })
  await (await platform.write(machine)).send(`backup ${platform.url}`)
  await machine.stop()
  await live(platform)
})

test('[HD4, HD14] a lease ends the service during an outage, and leave then reports the unstored writes', async () => {
  const platform = await newPlatform()
  const machine = await platform.write(platform.launch({ backup: { leaseMs: 6_000 } }))
  minio.fault = () => 'reset'
  await expect.poll(() => machine.send()).toContain('backup.leaseMs')
  minio.fault = undefined
  await expect.poll(() => machine.send()).toEqual(platform.expected)
  minio.fault = ({ url }) => (url?.includes('app-head') ? undefined : 'reset')
  await platform.write(machine)
  expect([await machine.stop(), machine.stderr]).toEqual([1, expect.stringContaining('not in the bucket')])
})

test('[HD26] a process that is overtaken during its download has the newer data', async () => {
  const platform = await newPlatform()
  await live(platform)
  const { number } = await platform.head()
  const paused = platform.launch()
  await new Promise<void>(resolve => {
    minio.fault = ({ url }) => {
      if (!url?.includes('.synod.log/')) return undefined
      minio.fault = undefined
      resolve(paused.signal('SIGSTOP'))
    }
  })
  expect(await platform.head(), 'the claim precedes the download').toMatchObject({ number })
  await live(platform)
  paused.signal('SIGCONT')
  await platform.write(paused)
})

test('[HD3] a process that loses its claim during the restore fails, and its next start has the newer data', async () => {
  const platform = await newPlatform()
  // Only after a crash does a process read the backup again once it has the claim.
  const crashed = await platform.write(platform.launch())
  await platform.whenStored()
  await crashed.stop('SIGKILL')
  const paused = platform.launch()
  await new Promise<void>(resolve => {
    let hasClaimed = false
    minio.fault = ({ method, url }) => {
      hasClaimed ||= method === 'PUT'
      if (!hasClaimed || !url?.includes('.synod')) return undefined
      minio.fault = undefined
      resolve(paused.signal('SIGSTOP'))
    }
  })
  await live(platform)
  paused.signal('SIGCONT')
  expect(await paused.send()).toContain('during the restore')
  await live(platform, { data: paused.data })
})

test('[HD3, HD4, HD22] writes after a clean stop are stored once, outside the timeline that retention considers complete', async () => {
  const platform = await newPlatform()
  const { data } = await live(platform)
  await live(platform)
  minio.fault = () => 'reset'
  const old = platform.launch({ data, restore: undefined })
  const displaced = await old.send('displaced')
  expect(displaced).toEqual([platform.expected[0], 'displaced'])
  minio.fault = undefined
  await old.whenPrinted('the displaced writes are stored in')
  expect([await old.stop(), old.stderr]).toEqual([1, expect.stringContaining(`${platform.url}/displaced`)])
  const drill = platform.launch({ restore: `${platform.url}/displaced`, drill: true })
  expect(await drill.send()).toEqual(displaced)

  minio.fault = () => 'reset'
  const again = platform.launch({ data, restore: undefined })
  expect(await again.send('late')).toContain('was not current')
  minio.fault = undefined
  await again.whenPrinted('an earlier start has stored')
  await again.stop()
  expect(await minio.objects(`${platform.url}/displaced`)).toHaveLength(1)

  // With `restore`, the start waits for a slow bucket, and replaces the folder. It does not rely on the earlier copy.
  for (const copy of await minio.objects(`${platform.url}/displaced`))
    await minio.client.deleteObject(objectAt(copy))
  let firstRequestMs: number | undefined
  minio.fault = () => {
    firstRequestMs ??= Date.now()
    return Date.now() < firstRequestMs + 7_000 ? 'reset' : undefined
  }
  await live(platform, { data })
  expect(await minio.objects(`${platform.url}/displaced`)).toHaveLength(1)
  const secondDrill = platform.launch({ restore: `${platform.url}/displaced`, drill: true })
  expect(await secondDrill.send()).toEqual(displaced)
})

test('[HD27] a folder that was stopped cleanly is replaced after retention has deleted its timeline', async () => {
  const platform = await newPlatform()
  const backup = { keep: 1, everyMs: 2_000 }
  const { data } = await live(platform, { backup })
  const earlier = await fullBackups(platform)
  const successor = await platform.write(platform.launch({ backup }))
  await expect
    .poll(async () => (await fullBackups(platform)).filter(name => earlier.includes(name)))
    .toEqual([])
  expect(await successor.stop(), successor.stderr).toBe(0)
  await live(platform, { data })
  expect(await minio.objects(`${platform.url}/displaced`)).toHaveLength(1)
})

test('[HD16] the command that a stale folder prints makes it current', async () => {
  const platform = await newPlatform()
  const { data } = await live(platform)
  await live(platform)
  await runPrintedPromotion(await platform.launch({ data, restore: undefined }).send())
  platform.expected.pop()
  await live(platform, { data })
  await live(platform)
})

test('[BU88, HD3, HD10] three members keep every write through lost disks, and reject older snapshots', async () => {
  const platform = await newPlatform()
  const port = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2].map(at => [`m${at}`, `127.0.0.1:${port + at}`]))
  platform.options = { ...platform.options, members, secret: 's'.repeat(40), deadlineMs: 30_000 }
  const launchAll = (folders: readonly (string | undefined)[] = []) =>
    [0, 1, 2].map(at =>
      platform.launch({ name: `m${at}`, data: folders[at] ?? platform.newPath() }, port + at),
    )
  const run = async (folders?: readonly (string | undefined)[], isOneByOne = false): Promise<string[]> => {
    const machines = launchAll(folders)
    for (const machine of machines) await platform.write(machine)
    await platform.whenStored()
    if (isOneByOne) await machines[0]?.stop()
    await platform.write(machines[2] as Machine)
    if (isOneByOne) await machines[1]?.stop()
    await Promise.all(machines.map(machine => machine.stop()))
    for (const { stderr } of machines) expect(stderr).not.toMatch(/not in the bucket|stopped serving/)
    return machines.map(({ data }) => data)
  }
  await run()
  const folders = await run([], true)
  const snapshots = folders.map(folder => `${folder}-snapshot`)
  for (const folder of folders) cpSync(folder, `${folder}-snapshot`, { recursive: true })
  await run([undefined, ...folders.slice(1)])
  const stale = launchAll(snapshots)
  for (const machine of stale) await machine.whenPrinted('is not current')
  await Promise.all(stale.map(machine => machine.stop()))
  await run()
})

test('[HD13, HD16] start --fresh replaces the current timeline, and --drill does not', async () => {
  const platform = await newPlatform()
  const config = platform.newPath()
  const settings = { cluster: 'app', nodes: 1, shop: false, keyspaces: { kv: { shards: 2, groups: 2 } } }
  writeFileSync(config, JSON.stringify({ ...settings, backup: platform.options.backup }))
  const exchange = async (value: number, ...flags: string[]): Promise<unknown> => {
    const cluster = await RealCluster.start('--config', config, '--real-backups', ...flags)
    onTestFinished(() => cluster.destroy())
    const url = `${cluster.url(0)}/kv/kv/key`
    const before = (await (await asOwner(url)).json()) as { value?: number }
    expect((await asOwner(url, { method: 'PUT', body: String(value) })).ok).toBe(true)
    await cluster.cli('stop')
    return before.value
  }
  await exchange(1)
  expect(await exchange(2, '--restore', platform.url, '--drill')).toBe(1)
  expect(await exchange(3, '--restore', platform.url)).toBe(1)
  expect(await exchange(4, '--fresh')).toBeUndefined()
  expect(await exchange(5, '--restore', platform.url)).toBe(4)
})

test('[BU88, HD4] a stop stores a quorum keyspace, and reports what an outage leaves out', async () => {
  const platform = await newPlatform()
  const config = platform.newPath()
  const keyspaces = { kv: { shards: 1, groups: 1 }, presence: { replication: 'registers' } }
  writeFileSync(
    config,
    JSON.stringify({ cluster: 'app', nodes: 1, shop: false, keyspaces, backup: platform.options.backup }),
  )
  const original = await RealCluster.start('--config', config, '--real-backups')
  onTestFinished(() => original.destroy())
  await platform.whenStored()
  await asOwner(`${original.url(0)}/kv/presence/key`, { method: 'PUT', body: '7' })
  expect(await original.cli('stop')).toMatchObject({ stderr: '' })
  const restored = await RealCluster.start('--config', config, '--real-backups', '--restore', platform.url)
  onTestFinished(() => restored.destroy())
  expect(await (await asOwner(`${restored.url(0)}/kv/presence/key`)).json()).toMatchObject({ value: 7 })
  minio.fault = () => 'reset'
  await asOwner(`${restored.url(0)}/kv/kv/key`, { method: 'PUT', body: '8' })
  expect((await restored.cli('stop')).stderr).toContain('the last writes are not in the bucket')
})
