/** The CLI, client library and configurations of the previous release, with its cluster after an upgrade that is not finalized. */
import { exec } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseYaml } from '../../cluster/src/config/parse.ts'
import { clusterSchema, nodeSchema } from '../../cluster/src/config/schema.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster, runProgram } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import { installationOf, previous, previousCommit } from './released.ts'

/** The examples of these commands need no cluster, or take too long here. */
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

/** Their examples change the cluster, and name nodes that must exist. So they run last, in this order. */
const lastCommands = ['join', 'promote', 'place', 'drain', 'replace', 'upgrade']
/** These examples need a stopped node's folder, scheduled backups or a bucket. */
const offline = /--from \.synod|\/backups|s3:/

const folder = mkdtempSync(join(tmpdir(), 'synod-cli-'))
let source: string
let program: string
let cluster: RealCluster

beforeAll(async () => {
  source = await installationOf(previousCommit)
  program = join(source, 'cli/src/main.ts')
  // Commands find it there if they run in this folder.
  cluster = new RealCluster(join(folder, '.synod'), await freeBasePort())
  const config = join(folder, 'cluster.yaml')
  // An example replaces n2, which must not have a vote then.
  const presence = { replication: 'registers', weights: { n2: 0 } }
  writeFileSync(config, JSON.stringify({ keyspaces: { presence } }))
  await new RealCluster(cluster.data, cluster.port, program).start('--config', config, '--faults')
})
afterAll(async () => {
  if (cluster !== undefined && cluster.processes().length > 0) await cluster.stop()
  rmSync(folder, { recursive: true })
})

test('the current CLI says how to upgrade the cluster, and starts it with the current code', async () => {
  expect(await outputOf(cluster.cli('upgrade'))).toContain('is installed. To start a rolling upgrade: ')
  await cluster.stop()
  await cluster.start('--faults')
  await expect
    .poll(() => outputOf(cluster.cli('upgrade')))
    .toContain(`You can roll back to release ${previous.version} until you finalize`)
})

test('the configurations of the manual are valid', () => {
  const page = readFileSync(join(source, 'docs/reference/configuration.md'), 'utf8')
  const texts = Array.from(page.matchAll(/```yaml\n(.*?)```/gs), ([, text = '']) => text)
  const nodes = join(source, 'deploy/nodes')
  const files = readdirSync(nodes).map(name => readFileSync(join(nodes, name), 'utf8'))
  expect([texts.length > 2, files.length]).toEqual([true, 3])
  for (const text of [...texts, ...files])
    parseYaml(/^node:/m.test(text) ? nodeSchema : clusterSchema, text, 'released.yaml')
})

test('the client library works', async () => {
  await outputOf(runProgram(join(import.meta.dirname, 'client.ts'), source, ...cluster.urls))
})

test('with a URL, commands find their token', async () => {
  for (const command of ['status', 'kv scan', 'order demo'])
    await outputOf(runProgram(program, ...command.split(' '), '--url', cluster.url(0)))
})

test('each command works as its help shows', async () => {
  const { order } = JSON.parse(await typed('order demo --json')) as { order: { order_id: string } }
  await (await fetch(`${cluster.url(0)}/stock/batch_init/1/1/1`, { method: 'POST' })).text()
  writeFileSync(join(folder, 'operations.json'), '[{"op":"get","keyspace":"kv","key":"a"}]')
  writeFileSync(join(folder, 'customers.csv'), 'email,name\nann@example.org,Ann\n')
  const examples = (await outputOf(runProgram(join(import.meta.dirname, 'help-examples.ts'), source)))
    .trim()
    .split('\n')
  const asking = examples.filter(
    line => !others.has(line.split(' ')[0] ?? '') && !line.includes('--url') && !offline.test(line),
  )
  expect(asking.length).toBeGreaterThan(30)
  // Others read what it saves.
  asking.sort((one, other) => Number(other.startsWith('record')) - Number(one.startsWith('record')))
  const rank = (line: string): number => lastCommands.indexOf(line.split(' ')[0] ?? '')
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

test('stop ends the cluster', async () => {
  await typed('stop')
  expect(cluster.processes()).toEqual([])
})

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
