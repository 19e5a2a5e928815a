/** However a start ends, nothing of it is left; and a cluster ends with the command that it belongs to. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { main, RealCluster, root, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard()
  await cluster.stop()
})
afterEach(async () => {
  await cluster.stop()
})
afterAll(() => cluster.destroy())

interface Starting {
  readonly child: ChildProcess
  /** All that it has printed. */
  said(): string
}
/** A start on the cluster's folder, by this command. */
function starting(command: readonly [string, ...string[]], ...options: readonly string[]): Starting {
  const [program, ...args] = command
  const where = ['--data', cluster.data, '--port', String(cluster.port)]
  const stdio: StdioOptions = ['ignore', 'pipe', 'pipe']
  const child = spawn(program, [...args, 'start', ...where, ...options], { cwd: root, stdio })
  let text = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data: Buffer) => {
      text += data.toString()
    })
  }
  return { child, said: () => text }
}
const own = [process.execPath, main] as const
const aNodeRuns = () => cluster.processes().some(({ command }) => command.includes('node/main'))

test('a start that two nodes refuse leaves nothing, and the next one works', async () => {
  const turn = (...names: readonly [string, string, string]) => {
    const [first, second, third] = names.map(name => join(cluster.data, name)) as [string, string, string]
    renameSync(first, `${first}-aside`)
    renameSync(second, first)
    renameSync(third, second)
    renameSync(`${first}-aside`, third)
  }
  turn('n1', 'n2', 'n3')
  await expect(cluster.start()).rejects.toThrow('start ended with 1: n')
  expect(cluster.processes()).toEqual([])
  turn('n3', 'n2', 'n1')
  await cluster.start()
})

test.each([
  { signal: 'SIGINT', options: [] },
  { signal: 'SIGHUP', options: [] },
  { signal: 'SIGTERM', options: ['--detach'] },
] as const)('a start that is ended in the middle leaves nothing: $signal $options', async one => {
  const { child, said } = starting(own, ...one.options)
  const ended = once(child, 'close')
  await until('a node starts', aNodeRuns)
  child.kill(one.signal)
  expect(await ended).toEqual([130, null])
  expect(said()).toBe('interrupted during startup; all processes were stopped\n')
  expect(cluster.processes()).toEqual([])
  expect(existsSync(join(cluster.data, 'launcher.lock'))).toBe(false)
})

test.each(['SIGTERM', 'SIGKILL'] as const)(
  'a cluster in the foreground ends with its npx: %s',
  async signal => {
    const { child, said } = starting(['npx', '-y', 'pnpm', 'cluster'])
    await until('it is ready', () => said().includes('Ctrl-C'))
    child.kill(signal)
    await until('nothing is left', () => cluster.processes().length === 0)
  },
)

test('with nohup, a cluster outlives its terminal', async () => {
  const words = [...own, 'start', '--data', cluster.data, '--port', String(cluster.port)]
  const shell = spawn('bash', ['-c', `nohup ${words.join(' ')} & wait`], {
    cwd: root,
    stdio: 'ignore',
    detached: true,
  })
  const isReady = async () => (await fetch(`${cluster.url(0)}/readyz`)).status === 200
  await until('it is ready', isReady)
  // Like a terminal that is closed: to all that it started.
  process.kill(-(shell.pid ?? 0), 'SIGHUP')
  await once(shell, 'exit')
  expect(await cluster.cli('kv', 'put', 'a', '1')).toMatchObject({ code: 0 })
})
