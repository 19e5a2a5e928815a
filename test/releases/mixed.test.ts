/** Nodes of the previous release and of the current code in one cluster. The tests of a suite continue each other. */

import { execFile } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { clusterVersions, newestClusterVersion } from '@synod/runtime/host'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, main, until } from '../processes/cluster.fixture.ts'
import { CountedLoad } from '../processes/counted-load.fixture.ts'
import { type Load, startLoad } from '../processes/load.fixture.ts'
import { localMembers, Nodes } from '../processes/nodes.fixture.ts'
import { outputOf } from './commands.ts'
import { leadAll } from './leaders.ts'
import { Offices, officeOf, officeToday } from './offices.ts'
import { checkOut, previous, previousCommit } from './released.ts'

/** The node that is upgraded last. */
const old = 'n3'
const newest = clusterVersions.find(({ version }) => version === newestClusterVersion)
const replaced = new Set<string>()
let source: string
let nodes: Nodes

async function goesOn(load: Load): Promise<void> {
  const before = load.steps()
  await until('users go on', () => load.steps() > before + 50)
}

function missing(released: ReadonlySet<string>, today: ReadonlySet<string>): string[] {
  return [...released].filter(name => !today.has(name))
}

/** The names of all fields, as `.nodes[].id`. Some are names of nodes. */
function fieldsOf(value: unknown, path = ''): Set<string> {
  if (typeof value !== 'object' || value === null) return new Set([path])
  const nameOf = (key: string) => (Array.isArray(value) ? '[]' : `.${key.replace(/^n\d$/, '*')}`)
  return new Set(Object.entries(value).flatMap(([key, one]) => [...fieldsOf(one, path + nameOf(key))]))
}

const upgrade = (...options: string[]) => cli('upgrade', ...options, '--url', nodes.url('n1'))
async function runs(id: string, release: 'released' | 'today'): Promise<void> {
  await nodes.stop(id, 'SIGKILL')
  if (release === 'today') replaced.add(id)
  else replaced.delete(id)
  nodes.start(id)
  await nodes.ready(id)
}

/** Runs a cluster of the release for the tests of the current suite. */
function useReleasedCluster(keyspaces: object = {}): void {
  beforeAll(async () => {
    replaced.clear()
    source = await checkOut(previousCommit)
    const released = join(source, 'cli/src/main.ts')
    nodes = new Nodes({
      members: localMembers(await freeBasePort()),
      config: { faults: true, keyspaces },
      command: id => [process.execPath, replaced.has(id) ? main : released, 'node', '--config'],
    })
    await nodes.startAll()
  })
  afterAll(async () => {
    await nodes?.destroy()
    if (source !== undefined) rmSync(source, { recursive: true })
  })
}

/** Takes a backup from an upgraded node, and reads it with the released command. */
async function verifyBackupWithRelease(name: string): Promise<string> {
  const file = join(nodes.folder, name)
  await outputOf(cli('backup', file, '--url', nodes.url('n1')))
  const args = [join(source, 'cli/src/main.ts'), 'verify', file]
  return (await promisify(execFile)(process.execPath, args)).stdout
}

describe('an upgrade', () => {
  useReleasedCluster({ stock: { replication: 'vr' } })

  test('nodes are replaced in turn, while users buy', async () => {
    // [MS40] A second secret does not change the handshake.
    writeFileSync(join(nodes.folder, 'next'), 'the next secret of the test')
    const load = await startLoad('shop', nodes.url(old), { create: true })
    for (const id of ['n1', 'n2']) {
      await nodes.stop(id)
      replaced.add(id)
      nodes.configure(id, { acceptedSecretFile: 'next' })
      nodes.start(id)
      await nodes.ready(id)
      nodes.configure(id)
      await goesOn(load)
    }
    await load.end()
    await nodes.verified()
  })

  test('each node leads all groups in turn, while users buy', async () => {
    const load = await startLoad('shop', nodes.url('n1'), { create: true })
    for (const leader of ['n1', 'n2', old]) {
      await leadAll(nodes, leader)
      await goesOn(load)
    }
    await load.end()
    await nodes.verified()
  })

  test('each node gets its data back from the others', async () => {
    for (const id of ['n1', old]) {
      await nodes.stop(id, 'SIGKILL')
      rmSync(nodes.data(id), { recursive: true })
      nodes.start(id)
      await nodes.ready(id)
    }
    await nodes.verified()
  })

  test('scripts with a token get the same from both', async () => {
    await asOwner(`${nodes.url(0)}/kv/kv/a`, { method: 'PUT', body: '1' })
    const forClients = ['/healthz', '/readyz', '/kv/kv/a', '/kv/kv', '/openapi.json']
    const forAdmins = ['status', 'links', 'groups', 'map', 'log/kv.0'].map(name => `/admin/${name}`)
    const responses = [...forClients, ...forAdmins]
    const fields = async (id: string) => {
      const bodies = await Promise.all(responses.map(path => nodes.admin(new URL(path, nodes.url(id)))))
      return fieldsOf(Object.fromEntries(responses.map((path, at) => [path, bodies[at]])))
    }
    // The changelog lists these.
    const isRemoved = (field: string) => field.includes('.paths./.get.') || field.endsWith('.disk.sweepBytes')
    // Some appear when a node has measured them.
    await expect
      .poll(async () => missing(await fields(old), await fields('n1')).filter(field => !isRemoved(field)))
      .toEqual([])
    const metrics = async (id: string) =>
      new Set((await (await asOwner(`${nodes.url(id)}/metrics`)).text()).match(/^# TYPE .*$/gm))
    expect(missing(await metrics(old), await metrics('n1'))).toEqual([])
  })

  test('an application goes on with a process of the released library', async () => {
    const released = officeOf(source)
    const offices = new Offices(
      name => (name === old ? released : officeToday),
      join(nodes.folder, 'offices'),
    )
    try {
      await offices.start()
      await Promise.all(
        Array.from({ length: 60 }, (_, at) => offices.call(at, '/add', { key: 'ann', amount: 1 })),
      )
      for (const at of [0, 1, 2]) {
        await offices.call(at, '/hold', { key: `abba/${at}`, user: 'ann', forMs: 3_600_000 })
        await offices.call(at + 1, '/buy', { key: `abba/${at}`, user: 'ann' }).catch((error: Error) => {
          // There is credit for one.
          expect([at > 0, error.message]).toEqual([true, '20 more is needed'])
        })
      }
      for (const at of [0, 2])
        expect(await offices.call(at, '/accounts')).toEqual([
          { key: 'ann', state: { credit: 20, payments: [{ amount: 40 }] } },
        ])
      await offices.verified()
    } finally {
      await offices.stop('SIGKILL')
    }
  })

  test('[LV5] the release reads a backup taken before the upgrade is finalized', async () => {
    await verifyBackupWithRelease('before.synod')
  })

  test('[LV2] all nodes upgrade and roll back under load', async () => {
    const load = await CountedLoad.create(nodes)
    await load.during(() => runs(old, 'today'))
    for (const id of nodes.ids) await load.during(() => runs(id, 'released'))
    expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
    for (const id of ['n1', 'n2']) await load.during(() => runs(id, 'today'))
    expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
    await nodes.verified()
  })

  test('[LV2] until somebody confirms, a node can go back, and forward again', async () => {
    const load = await startLoad('shop', nodes.url('n2'), { create: true })
    const early = await upgrade('--confirm')
    expect(early.stderr).toContain(`n3 runs ${previous.version}: restart it with ${newest?.release} first`)
    await runs('n1', 'released')
    await goesOn(load)
    await runs('n1', 'today')
    await runs(old, 'today')
    await goesOn(load)
    const wayBack = `All nodes run ${release}.\nYou can roll back to release ${previous.version} until you finalize`
    await expect.poll(async () => (await upgrade()).stdout).toMatch(wayBack)
    expect((await cli('status', '--url', nodes.url('n1'))).stdout).toContain('upgrade  not finalized')
    await load.end()
    await nodes.verified()
  })

  test('[LV1, LV3] the upgrade is confirmed under load, and a node that dies meanwhile follows', async () => {
    const load = await startLoad('shop', nodes.url('n1'), { create: true })
    await expect.poll(async () => (await upgrade('--confirm')).code).toBe(0)
    await runs('n2', 'today')
    const reported = () =>
      Promise.all(nodes.ids.map(id => nodes.admin(new URL('/admin/level', nodes.url(id)))))
    await expect
      .poll(reported)
      .toEqual(nodes.ids.map(() => ({ level: newestClusterVersion, since: newest?.release })))
    await goesOn(load)
    await load.end()
    await nodes.verified()
  })

  test('[LV5, LV7] the earlier release no longer takes part, and says what to do', async () => {
    await nodes.stop('n2')
    replaced.delete('n2')
    const withData = nodes.start('n2')
    expect(await withData.ended).not.toBe(0)
    expect(withData.said()).toContain(`its format is version ${newest?.file}, this program reads version`)
    rmSync(nodes.data('n2'), { recursive: true })
    const empty = nodes.start('n2')
    const refusal = `this cluster has finalized ${newest?.release}: run that or a later release on n2`
    await until('it is refused', () => empty.said().includes(refusal))
    await runs('n2', 'today')
    await nodes.verified()
  })

  test('[LV5] the release rejects a backup taken afterwards', async () => {
    await expect(verifyBackupWithRelease('after.synod')).rejects.toThrow(`needs Synod ${newest?.release}`)
  })
})

describe('a disk that is lost during finalization', () => {
  useReleasedCluster()

  test('[LV2, LV3] is replaced by an empty one, and no write is lost', async () => {
    const versionUrl = (id: string) => new URL('/admin/level', nodes.url(id))
    const clusterVersionOf = (id: string) => nodes.admin(versionUrl(id))
    const put = (key: string) => asOwner(`${nodes.url('n1')}/kv/kv/${key}`, { method: 'PUT', body: key })
    for (const id of nodes.ids)
      await expect.poll(() => clusterVersionOf(id)).toMatchObject({ level: previous.clusterVersion })
    expect((await put('1')).ok).toBe(true)
    for (const id of nodes.ids) await runs(id, 'today')
    await expect.poll(() => clusterVersionOf('n1')).toMatchObject({ next: { missing: [] } })

    // The last report of n3 still counts, so n1 accepts the request.
    await nodes.stop('n3', 'SIGKILL')
    await nodes.admin(versionUrl('n1'), { method: 'POST', body: JSON.stringify({ way: 'confirm' }) })
    await expect.poll(() => nodes.running('n2')?.said()).toContain('the upgrade is finalized')
    expect((await put('2')).ok).toBe(true)

    rmSync(nodes.data('n3'), { recursive: true })
    nodes.start('n3')
    await nodes.ready('n3')
    for (const id of nodes.ids)
      await expect.poll(() => clusterVersionOf(id)).toMatchObject({ level: newestClusterVersion })
    await leadAll(nodes, 'n3')
    for (const key of ['1', '2'])
      expect(await (await asOwner(`${nodes.url('n3')}/kv/kv/${key}`)).json()).toMatchObject({
        value: Number(key),
      })
    await nodes.verified()
  })
})
