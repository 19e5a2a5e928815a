/** Things that a newcomer to the command line does: pipes, Ctrl-C, a killed launcher. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RealCluster, until } from './cluster.fixture.ts'

const root = join(import.meta.dirname, '..', '..')

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--nodes', '1')
})
afterAll(() => cluster?.destroy())

const withToken = () => ({
  ...process.env,
  SYNOD_TOKEN: readFileSync(join(cluster.data, 'operator-token'), 'utf8').trim(),
})

test('the example of the client library runs beside a cluster', async () => {
  const example = join(root, 'library', 'examples', 'apples.ts')
  const run = () => promisify(execFile)(process.execPath, [example, cluster.url(0)], { env: withToken() })
  expect((await run()).stdout).toBe('apples 1\n')
  expect((await run()).stdout).toBe('apples 2\n')
})

test('the program in docs/reference/client.md runs unchanged', async () => {
  const page = readFileSync(join(root, 'docs/reference/client.md'), 'utf8')
  const [, shown = ''] = /```ts\n([\s\S]*?)```/.exec(page) ?? []
  const ours = shown.replace(/http:\/\/127\.0\.0\.1:800\d/g, cluster.url(0))
  const args = ['--input-type=module-typescript', '--eval', ours]
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: join(root, 'library'),
    env: withToken(),
  })
  expect(stdout).toMatch(/^\{ value: 1, version: \d+ \}\n$/)
})

interface Running {
  readonly child: ChildProcess
  out: string
  err: string
  readonly code: Promise<number | null>
}

function run(...args: readonly string[]): Running {
  const child = spawn(process.execPath, ['cli/src/main.ts', ...args], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const code = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  const running = { child, out: '', err: '', code }
  child.stdout.on('data', (data: Buffer) => {
    running.out += data.toString()
  })
  child.stderr.on('data', (data: Buffer) => {
    running.err += data.toString()
  })
  return running
}

/** Closes the output like `| head`, which stops reading. */
function closeReader({ child }: Running): void {
  child.stdout?.destroy()
}

test.for([
  ['--help'],
  ['load', '--help'],
  ['promises', '--json'],
  ['actors'],
  ['log', 'kv.0', '--json'],
  ['verify', '--json'],
])('%j ends without a word when nobody reads on', async ([verb = '', ...args]) => {
  const running = run(
    verb,
    ...args,
    ...(verb === 'promises' || args.includes('--help') || verb === '--help' ? [] : ['--data', cluster.data]),
  )
  closeReader(running)
  expect({ code: await running.code, err: running.err }).toEqual({ code: 141, err: '' })
})

test('events --follow ends after its reader, at the next event', async () => {
  const running = run('events', '--follow', '--json', '--data', cluster.data)
  await until('the first event is printed', () => running.out.includes('\n'))
  closeReader(running)
  await cluster.signal('n1', 'SIGKILL')
  expect({ code: await running.code, err: running.err }).toEqual({ code: 141, err: '' })
  await cluster.allReady()
})

test('Ctrl-C during load prints the results so far', async () => {
  const running = run('load', 'bank', '--users', '2', '--seconds', '600', '--data', cluster.data)
  await until('it runs', () => running.err.includes('transfers/s'))
  running.child.kill('SIGINT')
  expect(await running.code).toBe(0)
  expect(running.out).toMatch(/^bank: \d+ transfers\/s .*stopped\)/)
})

test('Ctrl-C while load still prepares data ends it at once', async () => {
  const running = run('load', 'shop', '--orders', '1000000', '--seconds', '600', '--data', cluster.data)
  await until('it prepares', () => running.err.includes('preparing'))
  running.child.kill('SIGINT')
  expect({ code: await running.code, out: running.out }).toEqual({ code: 130, out: '' })
  expect(running.err).toContain('interrupted before the run started')
})

test('load prints its results even if the cluster went away', async () => {
  const size = ['--users', '2', '--orders', '5000', '--seconds', '8']
  const running = run('load', 'shop', ...size, '--url', cluster.dashboard)
  await until('it runs', () => running.err.includes('newly paid orders/s'))
  await cluster.killAll()
  expect(await running.code).toBe(0)
  expect(running.out).toContain('newly paid orders/s')
  expect(running.out).toContain('unknown: the cluster stopped responding')
  const { code, stderr } = await cluster.cli('status')
  expect(code).toBe(1)
  expect(stderr).toContain('exited unexpectedly')
})

test('a cluster in the foreground uses its previous port, outlives its reader, and ends with Ctrl-C', async () => {
  const running = run('start', '--data', cluster.data)
  await until('it is ready', () => running.out.includes('Ctrl-C'))
  expect(running.out).toContain(`dashboard http://127.0.0.1:${cluster.port}/enter?pass=`)
  closeReader(running)
  expect((await fetch(`${cluster.url(0)}/readyz`)).status).toBe(200)
  running.child.kill('SIGINT')
  expect({ code: await running.code, err: running.err }).toEqual({ code: 0, err: '' })
  expect(cluster.processes()).toEqual([])
})
