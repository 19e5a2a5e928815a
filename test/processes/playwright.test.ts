/** `synod/playwright` from the installed package: the auction's tests, and whole runs that fail or are killed. */
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { processesOf, readRunning } from '../../cluster/src/launcher/running.ts'
import { isAlive } from '../../cluster/src/process/process-id.ts'
import { ensureChromium } from '../e2e/chromium.ts'
import { root } from './cluster.fixture.ts'

const place = mkdtempSync(join(tmpdir(), 'synod-playwright-'))
/** A CommonJS project with the oldest Playwright that the manual supports. */
const project = join(place, 'project')
const playwright = 'node_modules/@playwright/test/cli.js'

const run = (cwd: string, program: string, ...args: readonly string[]) =>
  promisify(execFile)(program, args, { cwd, timeout: 600_000 })
const install = (cwd: string, ...packages: readonly string[]) =>
  run(cwd, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...packages)
const synod = (...args: readonly string[]) => run(project, 'npx', '--no-install', 'synod', ...args)

function writeTest(name: string, body: string): void {
  const source = `import { expect, test } from 'synod/playwright'
    import { renameSync, writeFileSync } from 'node:fs'
    ${body}`
  writeFileSync(join(project, `${name}.spec.ts`), source)
}

beforeAll(async () => {
  execFileSync(process.execPath, ['cli/packages/build.ts', place], { cwd: root })
  const manual = readFileSync(join(root, 'docs/reference/compatibility.md'), 'utf8')
  const oldest = /`@playwright\/test` +\| ([\d.]+)/.exec(manual)?.[1]
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{}')
  writeFileSync(
    join(project, 'playwright.config.ts'),
    "export default { use: { nodes: 1, env: { A: 'config', B: 'config' } } }",
  )
  await install(project, join(place, `synod-${release}.tgz`), `@playwright/test@${oldest}.0`)
})
afterAll(() => rmSync(place, { recursive: true, force: true }))

test.each([
  ['auction', '2 passed'],
  ['chat', '3 passed'],
])('the fault tests of the %s pass', async (example, summary) => {
  const folder = join(place, example)
  await synod('new-app', folder, '--example', example)
  await install(folder)
  const chromium = `CHROMIUM=${await ensureChromium()}`
  expect((await run(folder, 'env', chromium, 'npm', 'run', 'test:faults')).stdout).toContain(summary)
  await run(folder, 'npm', 'run', 'types')
})

test("the guide shows the auction's tests", () => {
  const tests = readFileSync(join(root, 'library/examples/auction/faults.e2e.ts'), 'utf8')
  const examples = [
    ...readFileSync(join(root, 'docs/how-to/fault-tests.md'), 'utf8').matchAll(/```ts\n(.*?)```/gs),
  ]
  expect(examples.map(([, code = '']) => tests.includes(code))).toEqual([true, true])
})

test('a test that fails or times out has the logs and the recording attached', async () => {
  writeTest(
    'failing',
    `test('fails', async ({ cluster }) => {
      await cluster.run('kv', 'put', 'a', '1')
      throw new Error('nodes: ' + cluster.nodes.length)
    })
    test.describe(() => {
      test.use({ nodes: 3 })
      test('times out', async ({ cluster }) => {
        await cluster.pause('n2')
        writeFileSync('timed-out', JSON.stringify({ data: cluster.data, pids: cluster.nodes.map(node => node.pid) }))
        test.setTimeout(1)
        await new Promise(() => {})
      })
    })`,
  )
  const { stdout } = await run(
    project,
    process.execPath,
    playwright,
    'test',
    'failing',
    '--reporter=json',
  ).catch(error => error)
  const [file] = JSON.parse(stdout).suites
  const [failed, timedOut] = [file, file.suites[0]].map(({ specs }) => specs[0].tests[0].results[0])
  expect([failed.error.message, timedOut.status]).toEqual([expect.stringContaining('nodes: 1'), 'timedOut'])
  for (const [{ attachments }, log] of [
    [failed, 'n1/node.log'],
    [timedOut, 'n2/node.log'],
  ]) {
    const pathOf = (name: string) => attachments.find((one: { name: string }) => one.name === name).path
    expect(readFileSync(pathOf(log), 'utf8')).toContain('ready')
    await synod('traces', '--file', pathOf('cluster.rec'))
  }
  const { data, pids } = JSON.parse(readFileSync(join(project, 'timed-out'), 'utf8'))
  for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow('ESRCH')
  expect(existsSync(data)).toBe(false)
})

test('env adds to the configuration, and only a beforeAll that would lose its data fails', async () => {
  writeFileSync(
    join(project, 'env.mjs'),
    `import { createServer } from 'node:http'
    import { join, optionsFromEnvironment } from 'synod'
    let count = 0
    const server = createServer((_, response) => response.end([process.env.A, process.env.B, ++count].join()))
    await join({ actors: [], data: 'data', server, ...optionsFromEnvironment() })
    server.listen(Number(process.env.PORT), process.env.HOST)`,
  )
  writeTest(
    'hooks',
    `test.use({ app: 'env.mjs', env: { B: 'test' }, startArgs: ['--no-dashboard'] })
    test.describe(() => {
      test.beforeAll(async ({ request }) => void (await request.get('/')))
      test('after a request', () => {})
    })
    test.describe(() => {
      test.beforeAll(({ cluster }) => cluster.leader())
      test('after a call', () => {})
    })
    test.describe(() => {
      test.beforeAll(() => {})
      test('after another hook', async ({ request }) => expect(await (await request.get('/')).text()).toBe('config,test,1'))
    })
    test.describe(() => {
      test.extend({}).use({ reuseCluster: true, env: { A: 'group' } })
      test.beforeAll(async ({ request }) => void (await request.get('/')))
      test('with a shared cluster', async ({ request }) => expect(await (await request.get('/')).text()).toBe('group,test,2'))
    })`,
  )
  const { stdout } = await run(
    project,
    process.execPath,
    playwright,
    'test',
    'hooks',
    '--reporter=json',
  ).catch(error => error)
  const [{ suites }] = JSON.parse(stdout).suites
  const refused = { status: 'failed', error: { message: expect.stringContaining('reuseCluster: true') } }
  expect(suites).toMatchObject(
    [refused, refused, { status: 'passed' }, { status: 'passed' }].map(result => ({
      specs: [{ tests: [{ results: [result] }] }],
    })),
  )
})

test.each([
  ['SIGKILL', 'run'],
  ['SIGINT', 'run'],
  ['SIGKILL', 'worker'],
] as const)('nothing is left after %s of the %s, with a paused node', async (signal, target) => {
  writeTest(
    'hanging',
    `test('hangs', async ({ cluster }) => {
      test.setTimeout(0)
      await cluster.pause('n1')
      writeFileSync('draft', JSON.stringify({ data: cluster.data, worker: process.pid }))
      renameSync('draft', 'paused')
      await new Promise(() => {})
    })`,
  )
  const marker = join(project, 'paused')
  onTestFinished(() => rmSync(marker, { force: true }))
  const args = [playwright, 'test', 'hanging']
  const runner = spawn(process.execPath, args, { cwd: project, detached: true, stdio: 'ignore' })
  const exited = once(runner, 'exit')
  await expect.poll(() => existsSync(marker)).toBe(true)
  const { data, worker } = JSON.parse(readFileSync(marker, 'utf8'))
  const running = readRunning(data)
  const processes = running === undefined ? [] : [running.launcher, ...processesOf(running)]
  expect(processes.filter(isAlive)).toHaveLength(3)
  // A terminal signals the whole process group of the run.
  process.kill(target === 'worker' ? worker : -Number(runner.pid), signal)
  await exited
  await expect.poll(() => [processes.filter(isAlive), existsSync(dirname(data))]).toEqual([[], false])
})
