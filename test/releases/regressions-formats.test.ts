/** Programs of earlier releases that read backups or loop over a state with counters. They run with the released code. */
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { newestClusterVersion } from '@synod/runtime/host'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { actor, collection, counter, join as joinApp, queue, workflow } from '../../cluster/src/app/index.ts'
import { parseExport } from '../../cluster/src/export/export.fixture.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type CliResult, cli, RealCluster, root, runProgram, until } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import { checkOut } from './released.ts'
import { get, send, sendAll } from './requests.ts'
import type { ScoresOptions } from './scores.ts'

const commits = {
  '0.2.0': 'd7cd9f5c',
  '0.3.0': '686c67cb',
  '0.4.0': '6d6827d0',
  '0.5.0': '6908c58a',
  '0.6.0': '759e6106',
} as const
type Release = keyof typeof commits | 'current'

const folder = mkdtempSync(join(tmpdir(), 'synod-formats-'))
const sources = new Map<string, string>()
let lastPath = 0

beforeAll(async () => {
  for (const [release, commit] of Object.entries(commits)) sources.set(release, await checkOut(commit))
})
afterAll(() => {
  for (const path of [folder, ...sources.values()]) rmSync(path, { recursive: true })
})

const newPath = (): string => join(folder, String(++lastPath))
const sourceOf = (release: Release): string => sources.get(release) ?? root
const programOf = (release: Release): string => join(sourceOf(release), 'cluster/src/cli/main.ts')

function run(release: Release, ...args: readonly string[]): Promise<CliResult> {
  return release === 'current' ? cli(...args) : runProgram(programOf(release), ...args)
}

async function exported(release: Release, ...args: readonly string[]): Promise<readonly unknown[]> {
  return parseExport(await outputOf(run(release, 'export', ...args)))
}

async function backupBy(release: Release, ...where: readonly string[]): Promise<string> {
  const file = `${newPath()}.synod`
  await outputOf(run(release, 'backup', file, ...where))
  return file
}

/** Each cluster version, with the release that creates such a cluster. */
const creators = [
  [4, '0.4.0'],
  [5, '0.5.0'],
  [6, '0.6.0'],
  [newestClusterVersion, 'current'],
] as const

describe.each(creators)('a cluster of version %i', (version, creator) => {
  let cluster: RealCluster
  let where: readonly string[]
  let rows: readonly unknown[]

  // The cluster of an earlier release is restarted with the current code.
  beforeAll(async () => {
    const [data, config, port] = [newPath(), newPath(), await freeBasePort()]
    where = ['--data', data]
    writeFileSync(config, JSON.stringify({ keyspaces: { presence: { replication: 'registers' } } }))
    cluster = new RealCluster(data, port, creator === 'current' ? undefined : programOf(creator))
    await cluster.start('--config', config)
    await until(`the cluster has version ${version}`, async () => {
      const status = await (await asOwner(`${cluster.url(0)}/admin/level`)).json()
      return (status as { level: number }).level === version
    })
    await sendAll(
      cluster.url(0),
      ['/kv/kv/a', '/kv/presence/a'].map(path => ({ method: 'PUT', path, body: 1 })),
    )
    await outputOf(cli('order', 'demo', ...where))
    rows = await exported('current', ...where)
    expect(rows.length).toBeGreaterThan(4)
    if (creator === 'current') return
    await outputOf(run(creator, 'verify', await backupBy('current', ...where)))
    await cluster.stop()
    cluster = new RealCluster(data, port)
    await cluster.start('--config', config)
  })
  afterAll(() => cluster.stop())

  test.each(['0.3.0', '0.4.0', '0.5.0', '0.6.0'] as const)(
    '[BU96] the CLI of %s exports every row',
    async release => {
      expect(await exported(release, ...where)).toEqual(rows)
    },
  )

  test('[BU96] a caller that announces the cluster version gets blocks', async () => {
    expect(readFileSync(await backupBy('current', ...where)).includes('hasBlocks')).toBe(true)
    expect((await asOwner(`${cluster.url(0)}/admin/backup?clusterVersion=new`)).status).toBe(400)
  })

  test.each([
    ['0.2.0', 2],
    ['0.3.0', 3],
    ['0.4.0', 4],
    ['0.5.0', 5],
    ['0.6.0', 6],
  ] as const)(
    '[BU97] [BU98] %s verifies its backup, and restores it only if it knows the version',
    async (release, known) => {
      const file = await backupBy(release, ...where)
      await outputOf(run(release, 'verify', file))
      expect(await exported('current', file)).toEqual(rows)
      const restored = new RealCluster(newPath(), await freeBasePort(), programOf(release))
      onTestFinished(async () => {
        if (restored.processes().length > 0) await restored.stop()
      })
      const started = restored.start('--restore', file, '--nodes', '1')
      if (known < version)
        return await expect(started).rejects.toThrow(`this backup needs Synod 0.${version}.0`)
      await started
      expect((await send(restored.url(0), get('/kv/kv/a'))).answer).toMatchObject({ value: 1 })
    },
  )

  test('[BU97] each CLI verifies the cluster while it serves writes', async () => {
    let isWriting = true
    const write = async (): Promise<void> => {
      while (isWriting) await send(cluster.url(0), { method: 'PUT', path: '/kv/kv/busy', body: 1 })
    }
    const writing = write()
    try {
      for (const release of ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'] as const)
        await outputOf(run(release, 'verify', ...where))
    } finally {
      isWriting = false
      await writing
    }
  })
})

test.each(creators)(
  '[BU97] earlier CLIs export and back up an application of version %i',
  async (version, creator) => {
    const Wallet = actor({
      type: 'wallets',
      state: () => ({ owner: '', cents: counter(), ledger: collection<number>() }),
      index: { owner: ({ owner }) => owner },
      on: {
        pay(wallet) {
          wallet.owner = 'ann'
          wallet.cents.add(5)
          wallet.ledger.append(5)
        },
      },
    })
    const Mails = queue({ name: 'mails', concurrency: 1 })
    let mails = 0
    const Signup = workflow({
      type: 'signups',
      async run(ctx) {
        await ctx.step('mail', async () => ++mails, { queue: Mails })
        await ctx.transaction('pay', tx => tx.get(Wallet, 'a').pay())
        await ctx.receive('confirmed', { timeoutMs: 86_400_000 })
      },
    })
    const [data, port, server] = [newPath(), await freeBasePort(), createServer()]
    if (creator !== 'current') await scores(creator, { data })
    const settings = { actors: [Wallet], sagas: [Signup], deadlineMs: 120_000 }
    const app = await joinApp({ ...settings, data, server, secret: 'a secret of the scores' })
    onTestFinished(() => app.leave().finally(() => server.close()))
    await once(server.listen(port, '127.0.0.1'), 'listening')
    await app.transaction(tx => tx.run(Signup, 'a', {}))
    await expect.poll(() => app.find(Wallet, 'owner', 'ann')).toHaveLength(1)

    const where = ['--url', `http://127.0.0.1:${port}/_synod`]
    const rows = await exported('current', ...where)
    expect(rows.length).toBeGreaterThanOrEqual(3)
    for (const release of ['0.4.0', '0.5.0', '0.6.0'] as const)
      expect(await exported(release, ...where)).toEqual(rows)
    // Release 0.3.0 does not recognize the rows of workflows and queues as internal.
    expect(await exported('0.3.0', ...where)).toEqual(expect.arrayContaining([...rows]))

    const restore = await backupBy('0.2.0', ...where)
    await expect(scores('0.3.0', { join: { restore } })).rejects.toThrow(`needs Synod 0.${version}.0`)
    const restored = await joinApp({ ...settings, data: newPath(), restore })
    onTestFinished(() => restored.leave())
    await restored.transaction(tx => tx.signal(Signup, 'a', 'confirmed', true))
    await restored.run(Signup, 'a', {})
    expect(await restored.find(Wallet, 'owner', 'ann')).toMatchObject([{ state: { ledger: 1 } }])
    expect(mails).toBe(1)
  },
)

interface Scores {
  readonly results: readonly { readonly total: number }[]
  readonly warnings: readonly string[]
}

async function scores(release: Release, options: Partial<ScoresOptions>): Promise<Scores> {
  const all: ScoresOptions = {
    source: sourceOf(release),
    data: newPath(),
    port: await freeBasePort(),
    ...options,
  }
  const running = runProgram(join(import.meta.dirname, 'scores.ts'), JSON.stringify(all))
  const results = JSON.parse(await outputOf(running))
  return {
    results,
    warnings: (await running).stderr.split('\n').filter(line => line.includes('enumerableCounters')),
  }
}

describe('a sum over a state with a counter', () => {
  const [original, backup] = [newPath(), newPath()]
  const warning = expect.stringMatching(
    /SYNOD_ENUMERABLE_COUNTERS.*types: scores\..*enumerableCounters: false/,
  )
  let released: Scores
  beforeAll(async () => {
    released = await scores('0.3.0', { data: original, backup, allHosts: true })
  })

  function releasedData(): string {
    const data = newPath()
    cpSync(original, data, { recursive: true })
    return data
  }

  async function warningsOf(options: Partial<ScoresOptions>): Promise<readonly string[]> {
    return (await scores('current', options)).warnings
  }

  test('[VD9] has the results of 0.3.0 with the option, on every host and after a rollback', async () => {
    const options = { data: releasedData(), allHosts: true }
    expect(released.results.map(({ total }) => total)).toEqual([3, 3, 3])
    expect(await scores('current', { ...options, enumerableCounters: false })).toEqual(released)
    expect(await scores('0.3.0', options)).toEqual(released)
  })

  test('[VD7] [VD10] has the results of 0.4.0 by default, and no warning for its data', async () => {
    const options = { data: newPath(), allHosts: true, backup: newPath() }
    const { results } = await scores('0.4.0', options)
    expect(results.map(({ total }) => total)).toEqual([103, 103, 103])
    expect(await warningsOf({ join: { restore: options.backup } })).toEqual([])
    expect(await scores('current', { ...options, join: { finalizeUpgrade: true } })).toEqual({
      results,
      warnings: [],
    })
  })

  test('[VD10] new data causes no warning, even after a restart', async () => {
    const data = newPath()
    expect([await warningsOf({ data }), await warningsOf({ data })]).toEqual([[], []])
  })

  test('[VD10] a member and a client each warn once about data of 0.3.0, unless the option is set', async () => {
    const options = { data: releasedData(), allHosts: true }
    expect(await warningsOf(options)).toEqual([warning, expect.stringContaining('types: scores.')])
    expect(await warningsOf({ ...options, enumerableCounters: true })).toEqual([])
    expect(await warningsOf({ ...options, type: 'addedLater' })).toEqual([])
  })

  test('[VD10] the warning survives an immediate finalization, and a restore', async () => {
    const later = newPath()
    expect(
      await warningsOf({ data: releasedData(), join: { finalizeUpgrade: true }, backup: later }),
    ).toEqual([warning])
    for (const restore of [backup, later]) expect(await warningsOf({ join: { restore } })).toEqual([warning])
  })
})
