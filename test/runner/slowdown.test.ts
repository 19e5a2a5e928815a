import { execFile, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { processesWith } from '../processes/cluster.fixture.ts'
import { withSlowdown } from './slowdown.ts'
import { root } from './stage.ts'

const execute = promisify(execFile)
const competitorsOf = (pid?: number) => processesWith(`synod-cpu-slowdown of ${pid} `)
const isLinux = process.platform === 'linux'

function temporaryFolder(prefix: string) {
  const folder = mkdtempSync(join(tmpdir(), prefix))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

test('the busy processes run only during the work, even if it throws', async () => {
  const failing = withSlowdown({ cpuSlowdown: 3 }, async () => {
    await expect.poll(() => competitorsOf(process.pid)).toHaveLength(2)
    throw new Error('a stage threw')
  })
  await expect(failing).rejects.toThrow('a stage threw')
  await expect.poll(() => competitorsOf(process.pid)).toEqual([])
})

test('the busy processes exit when the runner is killed', async () => {
  const script =
    "import('./slowdown.ts').then(m => m.withSlowdown({ cpuSlowdown: 2 }, () => new Promise(() => {})))"
  const env = { ...process.env, TMPDIR: temporaryFolder('synod-runner-') }
  const runner = spawn(process.execPath, ['--eval', script], { cwd: import.meta.dirname, env })
  onTestFinished(() => void runner.kill('SIGKILL'))
  await expect.poll(() => competitorsOf(runner.pid)).toHaveLength(1)
  runner.kill('SIGKILL')
  await expect.poll(() => competitorsOf(runner.pid)).toEqual([])
})

test.runIf(isLinux)('fsync, fdatasync and SQLite commits are delayed, and errors are preserved', async () => {
  const script = `
    const duration = action => { const start = performance.now(); action(); return performance.now() - start }
    const fd = fs.openSync(process.argv[1] + '/file', 'w')
    const db = require('better-sqlite3')(process.argv[1] + '/db')
    const actions = [() => fs.fsyncSync(fd), () => fs.fdatasyncSync(fd), () => db.exec('create table t (a)')]
    assert.throws(() => fs.fsyncSync(999), { code: 'EBADF' })
    String(Math.min(...actions.map(duration)))`
  const args = ['--print', script, temporaryFolder('synod-runner-')]
  const { stdout } = await withSlowdown({ fsyncDelayMs: 100 }, env =>
    execute(process.execPath, args, { cwd: root, env: { ...process.env, ...env } }),
  )
  expect(Number(stdout)).toBeGreaterThanOrEqual(100)
})

test.runIf(isLinux).each([
  ['PATH', 'needs a C compiler'],
  ['TMPDIR', 'cannot preload'],
])('with an unusable %s, no test runs without the delay', async (variable, message) => {
  vi.stubEnv(variable, temporaryFolder('synod runner '))
  vi.stubEnv('CC', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  const work = vi.fn()
  await expect(withSlowdown({ fsyncDelayMs: 20 }, work)).rejects.toThrow(message)
  expect(work).not.toHaveBeenCalled()
})

test('the command that repeats a stage has the same slowdown', async () => {
  const env = { ...process.env, CI: 'true', CHROMIUM: '/nowhere/chromium' }
  const args = ['test/run.ts', 'ci', 'browser', '--seed', '4', '--cpu-slowdown', '2']
  await expect(execute(process.execPath, args, { cwd: root, env })).rejects.toMatchObject({
    stdout: expect.stringContaining('pnpm test ci browser --seed 4 --cpu-slowdown 2\n'),
  })
})
