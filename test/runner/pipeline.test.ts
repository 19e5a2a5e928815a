import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { processesWith } from '../processes/cluster.fixture.ts'
import { MissingProgramError } from '../programs.ts'
import { testTimeoutMs } from '../timeouts.ts'
import { type PipelineOptions, runStages, summarize } from './pipeline.ts'
import { root, run, type Stage } from './stage.ts'
import { vitest } from './vitest.ts'

async function pipeline(stages: Record<string, Stage['run']>, options: Partial<PipelineOptions> = {}) {
  const results = await runStages(
    Object.entries(stages).map(([name, run]) => ({ name, run })),
    {
      seed: 7,
      stopOnFailure: true,
      requireAllStages: false,
      stageTimeoutMs: testTimeoutMs,
      signal: new AbortController().signal,
      write: () => undefined,
      ...options,
    },
  )
  onTestFinished(() => {
    for (const { keptFolder } of results) if (keptFolder) rmSync(keptFolder, { recursive: true })
  })
  const summary = summarize(results, stage => `rerun ${stage}`)
  return { ...summary, lastLine: summary.text.split('\n').at(-1) }
}

const passes = async () => ({ passed: 2, failed: 0 })
const fails = async () => ({ passed: 1, failed: 1, failures: ['the cause'] })
const script =
  (code: string): Stage['run'] =>
  async context => {
    await run(context, process.execPath, ['--eval', code])
    return passes()
  }

test('the CI suite stops at the first failing stage', async () => {
  const result = await pipeline({ first: passes, second: fails, third: passes })
  expect(result).toMatchObject({ isSuccess: false, lastLine: '3 passed, 1 failed' })
  expect(result.text).toMatch(
    /not ok: second: the cause\n.*rerun second\n.*third +did not run: second failed/s,
  )
})

test('the full suite continues after a failure', async () => {
  const result = await pipeline({ first: passes, second: fails, third: passes }, { stopOnFailure: false })
  expect(result).toMatchObject({ isSuccess: false, lastLine: '5 passed, 1 failed' })
})

test.each([
  { requireAllStages: false, isSuccess: true, lastLine: '2 passed, 0 failed' },
  { requireAllStages: true, isSuccess: false, lastLine: '2 passed, 1 failed' },
])('a missing program is reported: $lastLine', async ({ requireAllStages, ...expected }) => {
  const browser = () => Promise.reject(new MissingProgramError('install it'))
  const result = await pipeline({ unit: passes, browser }, { requireAllStages })
  expect(result).toMatchObject(expected)
  expect(result.text).toMatch(/^browser +did not run: install it$/m)
})

test.each([
  ['true', 'ci', /^CI suite, seed 1\n.*\n0 passed, 1 failed\n$/s],
  ['', 'all', /^full suite, seed 20\d{6}\n.*\n0 passed, 0 failed\n$/s],
])('the command without Chromium, with CI=%j and the suite %s', (CI, suite, output) => {
  const env = { ...process.env, CI, CHROMIUM: '/nowhere/chromium', SYNOD_TEST_SEED: undefined }
  const options = { cwd: root, env, encoding: 'utf8' } as const
  const { stdout, status } = spawnSync(process.execPath, ['test/run.ts', suite, 'browser'], options)
  expect(stdout).toMatch(output)
  expect(stdout).toContain('did not run: CHROMIUM is set to /nowhere/chromium')
  // No test ran, so neither run is a success.
  expect(status).toBe(1)
})

test.each([
  ['the stage ran no test', async () => ({ passed: 0, failed: 0 })],
  ['out of disk space', () => Promise.reject(new Error('out of disk space'))],
])('a stage fails with "%s"', async (message, second) => {
  const result = await pipeline({ first: passes, second })
  expect(result).toMatchObject({ isSuccess: false, text: expect.stringContaining(message) })
})

function vitestOn(sources: Record<string, string | undefined>) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'synod-runner-')))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const config = join(folder, 'vitest.config.mjs')
  writeFileSync(config, `export default ${JSON.stringify({ root: folder, test: { globals: true } })}`)
  for (const [name, source] of Object.entries(sources)) if (source) writeFileSync(join(folder, name), source)
  const files = Object.keys(sources).map(name => join(folder, name))
  return pipeline({ unit: context => vitest(context, { config, files }) })
}

test('a test or file that Vitest did not run is a failure, with its cause', async () => {
  const { text, isSuccess } = await vitestOn({
    'skips.test.js': "test('runs', () => {}); test.skip('left out', () => {}); test.todo('later')",
    'hook.test.js': "beforeAll(() => { throw new Error('no cluster') }); test('needs it', () => {})",
    'renamed.test.js': undefined,
  })
  expect(isSuccess).toBe(false)
  expect(text.includes('skips.test.js: left out: skipped')).toBe(process.platform === 'linux')
  expect(text).toContain('skips.test.js: later: todo')
  expect(text).toContain('hook.test.js: no cluster')
  expect(text).toContain('renamed.test.js: the file was selected but did not run')
})

test('an unhandled rejection fails a stage whose tests pass', async () => {
  const source = "test('runs', () => { Promise.reject(new Error('x')); return new Promise(setImmediate) })"
  expect(await vitestOn({ 'leaks.test.js': source })).toMatchObject({ lastLine: '1 passed, 1 failed' })
})

test('the programs of a stage get the seed', async () => {
  const output: string[] = []
  const unit = script("console.log('seed ' + process.env.SYNOD_TEST_SEED)")
  await pipeline({ unit }, { write: text => output.push(text) })
  expect(output.join('')).toContain('seed 7\n')
})

test('a stage that hangs fails', async () => {
  // Without this, the stage would hang for a minute.
  const timeout = vi.spyOn(AbortSignal, 'timeout').mockImplementation(ms => {
    const controller = new AbortController()
    setTimeout(() => controller.abort(), ms)
    return controller.signal
  })
  onTestFinished(() => timeout.mockRestore())
  const { text } = await pipeline({ unit: script('for (;;);') }, { stageTimeoutMs: 100 })
  expect(text).toContain('not ok: unit: the stage timed out after 0.1 s')
})

test('an interrupt stops the run and its processes, including detached ones', async () => {
  const marker = `leftover-${process.pid}-`
  const clusters = script(`
    const idle = ['--eval', 'setTimeout(() => {}, 600000)']
    child_process.spawn(process.execPath, [...idle, '${marker}'])
    child_process.spawn(process.execPath, [...idle, os.tmpdir() + '/${marker}'], { detached: true })`)
  const interrupt = new AbortController()
  const running = pipeline({ clusters, next: passes }, { signal: interrupt.signal, stopOnFailure: false })
  await expect
    .poll(() => processesWith(marker).filter(({ command }) => !command.includes('spawn')))
    .toHaveLength(2)
  interrupt.abort(new Error('interrupted by SIGINT'))
  expect((await running).text).toMatch(/interrupted by SIGINT.*next +did not run: interrupted/s)
  await expect.poll(() => processesWith(marker)).toEqual([])
})

test('a leftover process that holds the output pipes is killed, but a reader of the logs is not', async () => {
  let reader!: ChildProcess
  const clusters: Stage['run'] = context => {
    reader = spawn('tail', ['-F', join(context.folder, 'node.log')], { stdio: 'ignore' })
    onTestFinished(() => void reader.kill())
    return script(`
      const args = ['--eval', 'setTimeout(() => {}, 600000)', os.tmpdir() + '/data']
      child_process.spawn(process.execPath, args, { detached: true, stdio: 'inherit' }).unref()`)(context)
  }
  const output: string[] = []
  expect(await pipeline({ clusters }, { write: text => output.push(text) })).toMatchObject({
    isSuccess: true,
  })
  expect(output.join('')).toContain('killing leftover process')
  expect(reader.kill('SIGTERM')).toBe(true)
  expect(await once(reader, 'exit')).toEqual([null, 'SIGTERM'])
})

test('only a failed stage keeps its temporary files', async () => {
  const folders: string[] = []
  const writing =
    (result: typeof passes): Stage['run'] =>
    ({ folder }) => {
      folders.push(folder)
      mkdirSync(join(folder, 'data'))
      return result()
    }
  const { text } = await pipeline({ first: writing(passes), second: writing(fails) })
  expect(folders.map(existsSync)).toEqual([false, true])
  expect(text).toContain(`kept in ${folders[1]}\n`)
})
