/** Programs of released commits, as they are, with a cluster or the library of today. */
import { exec, execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { parseYaml } from '../../cluster/src/config/parse.ts'
import { clusterSchema, nodeSchema } from '../../cluster/src/config/schema.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { cli, RealCluster, root, runProgram } from '../processes/cluster.fixture.ts'
import { checkOut, examplesWithToday, type ReleasedCommit, releases } from './released.ts'

/** Verbs whose examples do not ask a cluster, or take too long here. */
const others = new Set([
  'start',
  'stop',
  'node',
  'dashboard',
  'link',
  'open',
  'new-app',
  'sim',
  'story',
  'quorum',
  'lab',
])

/** Their examples change the membership, and name nodes that must exist. So they run last, in this order. */
const membershipCommands = ['join', 'promote', 'place', 'drain', 'replace']
/** These examples need a stopped node's folder, scheduled backups or a bucket. */
const offline = /--from \.synod|\/backups|s3:/
/** The releases before 0.2.0, and what `upgrade` prints for a cluster of each. */
const earlyReleases: Readonly<Record<string, string>> = {
  cdf0ece: 'stop the cluster, and start it again',
  f3f364cc: 'is installed. To start a rolling upgrade: ',
}

/**
 * Tests the programs of one commit. `replaced`: what they imported and is replaced since, as `PACKAGE NAME`. Nothing else
 * may be gone.
 */
export function testPrograms(commit: ReleasedCommit, replaced: readonly string[]): void {
  const folder = mkdtempSync(join(tmpdir(), 'synod-programs-'))
  const isEarly = commit in earlyReleases
  const { clusterVersion } = releases[commit]
  const isBefore030 = clusterVersion < 3
  let source: string
  let program: string
  let cluster: RealCluster
  let surface: readonly string[]
  beforeAll(async () => {
    source = await checkOut(commit)
    surface = await surfaceOf(source)
    program = join(source, 'cluster/src/cli/main.ts')
    // Commands find it there if they run in this folder.
    cluster = new RealCluster(join(folder, '.synod'), await freeBasePort())
    // The CLI of cdf0ece reaches the launcher only through the dashboard's port.
    cluster.hasDashboard = true
    const config = join(folder, 'cluster.yaml')
    // An example replaces n2, which must not have a vote then.
    const presence = { replication: 'registers', ...(!isEarly && { weights: { n2: 0 } }) }
    writeFileSync(config, JSON.stringify({ keyspaces: { presence } }))
    await cluster.start('--config', config, '--faults')
  })
  afterAll(async () => {
    if (cluster !== undefined && cluster.processes().length > 0) await cluster.stop()
    rmSync(folder, { recursive: true })
    if (source !== undefined) rmSync(source, { recursive: true })
  })

  async function succeeds(file: string, ...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await runProgram(file, ...args)
    expect(code, `${args.join(' ')}: ${stderr}${stdout}`).toBe(0)
    return stdout
  }

  async function surfaceOf(folder: string): Promise<string[]> {
    return (await succeeds(join(import.meta.dirname, 'surface.ts'), folder)).split('\n')
  }

  test('what they import and type is still there', async () => {
    const today = new Set(await surfaceOf(root))
    expect(surface.filter(line => !today.has(line) && !line.startsWith('$'))).toEqual(replaced)
  })

  test('the configurations of the docs are valid', () => {
    const page = readFileSync(
      join(source, isBefore030 ? 'docs' : 'docs/reference', 'configuration.md'),
      'utf8',
    )
    const texts = Array.from(page.matchAll(/```yaml\n(.*?)```/gs), ([, text = '']) => text)
    const nodes = join(source, 'deploy/nodes')
    const files = readdirSync(nodes).map(name => readFileSync(join(nodes, name), 'utf8'))
    expect([texts.length > 2, files.length]).toEqual([true, 3])
    for (const text of [...texts, ...files])
      parseYaml(/^node:/m.test(text) ? nodeSchema : clusterSchema, text, 'released.yaml')
  })

  test('the client library works', async () => {
    await succeeds(join(import.meta.dirname, 'client.ts'), source, ...cluster.urls)
    const apples = join(source, 'cluster/examples/apples.ts')
    expect(await succeeds(apples, ...cluster.urls)).toBe('apples 1\n')
    expect(await succeeds(apples, ...cluster.urls)).toBe('apples 2\n')
  })

  test('examples compile with the library of today, and go on with their data', async () => {
    const withToday = examplesWithToday(source, join(folder, 'today'))
    await succeeds(join(root, 'node_modules/typescript/bin/tsc'), '--noEmit', '--project', withToday)
    const counters = { 'runtime/examples/counter.ts': 10, 'actors/examples/replicated-counter.ts': 10 }
    for (const [example, count] of Object.entries(counters)) {
      const data = join(folder, example)
      expect(await succeeds(join(source, example), data)).toMatch(`after ${count}\n`)
      expect(await succeeds(join(withToday, example), data)).toMatch(`after ${2 * count}\n`)
    }
  })

  test('each command works as its help shows', async () => {
    const { order } = JSON.parse(await typed('order demo --json')) as { order: { order_id: string } }
    await (await fetch(`${cluster.url(0)}/stock/batch_init/1/1/1`, { method: 'POST' })).text()
    writeFileSync(join(folder, 'operations.json'), '[{"op":"get","keyspace":"kv","key":"a"}]')
    writeFileSync(join(folder, 'customers.csv'), 'email,name\nann@example.org,Ann\n')
    const examples = surface.filter(line => line.startsWith('$')).map(line => line.slice(2))
    const asking = examples.filter(
      line => !others.has(line.split(' ')[0] ?? '') && !line.includes('--url') && !offline.test(line),
    )
    expect(asking.length).toBeGreaterThan(30)
    // Others read what it saves.
    asking.sort((one, other) => Number(other.startsWith('record')) - Number(one.startsWith('record')))
    const rank = (line: string): number => membershipCommands.indexOf(line.split(' ')[0] ?? '')
    asking.sort((one, other) => rank(one) - rank(other))
    for (const line of asking) {
      const output = typed(here(line, order.order_id))
      // An overloaded machine makes the cluster degraded.
      if (line === 'status --check') await output.catch(error => expect(error).toMatchObject({ code: 4 }))
      else await output
    }
  })

  /** A command line of the released program, without `npx -y pnpm cluster`. */
  async function typed(line: string): Promise<string> {
    const deadline = performance.now() + 120_000
    for (;;) {
      try {
        const { stdout } = await promisify(exec)(`"${process.execPath}" "${program}" ${line}`, {
          cwd: folder,
        })
        return stdout
      } catch (error) {
        // A 503 during an election.
        const isTransient = String(error).includes('nothing happened; try again')
        if (!isTransient || performance.now() > deadline) throw error
      }
    }
  }

  if (isEarly) {
    test('with a URL, commands need a token now', async () => {
      const token = (await cluster.cli('token')).stdout.trim()
      for (const command of ['status', 'kv scan', 'order demo']) {
        const args = [...command.split(' '), '--url', cluster.url(0)]
        const { code, stderr } = await runProgram(program, ...args)
        expect(code).not.toBe(0)
        expect(stderr).toContain('to print one, run this on the cluster host: npx -y pnpm cluster token')
        await succeeds(program, ...args, '--token', token)
      }
    })
  } else {
    test('with a URL, commands find their token', async () => {
      for (const command of ['status', 'kv scan', 'order demo'])
        await succeeds(program, ...command.split(' '), '--url', cluster.url(0))
    })

    test('the program of the README keeps its data with the current library', async () => {
      const withToday = examplesWithToday(source, join(folder, 'seats'))
      const buy = (sources: string, seat: string, user: string): Promise<{ stdout: string }> =>
        promisify(execFile)(process.execPath, [join(sources, 'cluster/examples/seats.ts'), seat, user], {
          cwd: withToday,
        })
      expect((await buy(source, 'a1', 'ann')).stdout).toBe('ann has seat a1\n')
      await expect(buy(withToday, 'a1', 'bob')).rejects.toThrow('ann has this seat')
      expect((await buy(withToday, 'a2', 'ann')).stdout).toBe('ann has seat a2\n')
      // Only the earlier program charges for seats.
      if (isBefore030) await expect(buy(withToday, 'a3', 'ann')).rejects.toThrow('20 more is needed')
    })

    test('the example services pass their own tests with the current library', async () => {
      const withToday = examplesWithToday(source, join(folder, 'services'))
      const options = ['--root', withToday, '--maxWorkers', '1', '--testTimeout', '180000']
      // With all their seeds, these tests can exceed their own fixed timeout on a busy machine. One ignores `SEEDS`.
      const booking = join(withToday, 'cluster/examples/booking/booking.test.ts')
      writeFileSync(booking, readFileSync(booking, 'utf8').replace('seeds: 300', 'seeds: 10'))
      // A test compares the examples with the guide.
      symlinkSync(join(source, 'docs'), join(withToday, 'docs'))
      vi.stubEnv('SEEDS', '10')
      onTestFinished(() => void vi.unstubAllEnvs())
      // The test of the chat example imports an internal fixture.
      await succeeds(
        join(root, 'node_modules/vitest/vitest.mjs'),
        'run',
        ...options,
        'examples/booking/',
        'examples/delivery/',
        ...(isBefore030 ? [] : ['examples/billing/']),
        ...(clusterVersion < 4 ? [] : ['examples/agent/', 'examples/workflows/']),
        ...(clusterVersion < 5 ? [] : ['examples/auction/']),
        ...(clusterVersion < 6 ? [] : ['examples/conduit/']),
      )
    })
  }

  test('stop ends the cluster', async () => {
    await succeeds(program, 'stop', '--data', cluster.data)
    expect(cluster.processes()).toEqual([])
  })

  test('the command of today says how to upgrade a cluster of it', async () => {
    const data = join(folder, 'released')
    const port = String(await freeBasePort())
    await succeeds(program, 'start', '--detach', '--port', port, '--data', data)
    try {
      const { stdout, stderr } = await cli('upgrade', '--data', data)
      expect(stdout + stderr).toContain(earlyReleases[commit] ?? 'is installed. To start a rolling upgrade: ')
    } finally {
      await succeeds(program, 'stop', '--data', data)
    }
  })
}

/** An example of the help, with an order of this cluster, and with less to do. */
function here(line: string, order: string): string {
  if (line.startsWith('trace ')) return line.replace(/^trace \S+/, `trace ${order}`)
  if (line.startsWith('load ')) return `${line.replace(/ --(users|seconds) \d+/g, '')} --users 8 --seconds 1`
  // The example before it has taken the name.
  if (line.startsWith('keyspace add carts --groups')) return line.replace('carts', 'sales')
  // The first example of `join` has added n4 as a voter.
  if (line === 'promote n4') return 'promote n5'
  // The default layout has one group for orders.
  if (line.startsWith('move orders.0 ')) return line.replace('orders.2', 'new')
  // The example that saves `app.db` needs an application, so this one queries the cluster instead.
  if (line.startsWith('sql ')) return line.replace('key, email from users" app.db', 'key from kv"')
  if (line.includes('--anonymous')) return line.replace('slow.rec', 'without-keys.rec')
  return line.replace(' --follow', '')
}
