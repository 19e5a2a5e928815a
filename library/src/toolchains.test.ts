/** `join` in builds and test runners. The `packages` stage runs the real Next.js and Jest. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { runInNewContext } from 'node:vm'
import { codeOf } from '@synod/cluster/process/failure.ts'
import { openSqlite, tryLockFolder } from '@synod/runtime/host'
import { SynodError, withCode } from '@synod/runtime/protocol'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { next, Shelf } from './app.fixture.ts'
import { environment } from './application/releasable-timers.ts'
import { TimerScheduler } from './data/timers/timer-scheduler.ts'
import { join } from './hosts/join/join.ts'

let data: string
beforeEach(() => {
  const folder = mkdtempSync(`${tmpdir()}/synod-toolchains-`)
  data = `${folder}/data`
  return () => {
    vi.unstubAllEnvs()
    vi.restoreAllMocks()
    rmSync(folder, { recursive: true })
  }
})

test('[AP114] in a build, a member starts on first use, and without background work', async () => {
  vi.stubEnv('NEXT_PHASE', 'phase-production-build')
  const warn = vi.spyOn(console, 'warn').mockReturnValue()
  const scheduler = vi.spyOn(TimerScheduler.prototype, 'run')
  const app = await join({ actors: [Shelf], data, deadlineMs: 60_000 })
  try {
    await app.ready
    expect(existsSync(data)).toBe(false)
    await app.get(Shelf, 'a').take({ by: 'ann' })
    expect(await app.list(Shelf, '')).toMatchObject([{ state: { left: 2 } }])
    expect(await next(app.watch(Shelf, 'a'))).toMatchObject({ actors: [{ key: 'a' }] })
  } finally {
    await app.leave()
  }
  expect(scheduler).not.toHaveBeenCalled()
  expect(warn.mock.calls).toEqual([[expect.stringContaining('SYNOD_USED_IN_BUILD')]])
})

test('[AP115] join waits for a holder that has not begun to leave', async () => {
  mkdirSync(data)
  const release = tryLockFolder(data)
  const { sleep } = environment
  vi.spyOn(environment, 'sleep').mockImplementationOnce(ms => sleep(ms).then(release))
  const app = await join({ actors: [Shelf], data, deadlineMs: 60_000 })
  await app
    .get(Shelf, 'a')
    .take({ by: 'ann' })
    .finally(() => app.leave())
})

test('[AP115] a locked folder stays unchanged, and the error recommends connect', async () => {
  mkdirSync(`${data}/restoring`, { recursive: true })
  const release = tryLockFolder(data)
  let nowMs = 0
  const clock = vi.spyOn(environment, 'nowMs').mockImplementation(() => (nowMs += 2_000))
  await expect(join({ actors: [], data })).rejects.toThrow(/in use by another process.*connect\(/)
  clock.mockRestore()
  expect(readdirSync(data)).toEqual(['node.lock', 'restoring'])
  release?.()
  const store = openSqlite(data)
  onTestFinished(() => store.close())
  await expect(join({ actors: [], data })).rejects.toThrow(/in use by another process.*connect\(/)
})

test('[AP117] an error from another realm keeps its code, and joins the hierarchy', () => {
  const error: unknown = runInNewContext("Object.assign(new Error('missing'), { code: 'ENOENT' })")
  expect(codeOf(error)).toBe('ENOENT')
  expect(withCode(error, 'SYNOD_OPERATION_FAILED')).toBeInstanceOf(SynodError)
})

test('[AP118] after leave, no timer keeps the process alive', async () => {
  const running = new Set<NodeJS.Timeout>()
  const { setTimeout: start, clearTimeout: clear } = globalThis
  vi.spyOn(globalThis, 'setTimeout').mockImplementation((run, ms, ...args) => {
    const timer: NodeJS.Timeout = start(() => {
      running.delete(timer)
      run(...args)
    }, ms)
    running.add(timer)
    return timer
  })
  vi.spyOn(globalThis, 'clearTimeout').mockImplementation(timer => {
    running.delete(timer as NodeJS.Timeout)
    clear(timer)
  })
  const app = await join({ actors: [Shelf], data, deadlineMs: 60_000 })
  await app.transaction(tx => tx.get(Shelf, 'a').refillIn({ ms: 600_000 })).finally(() => app.leave())
  expect([...running].filter(timer => timer.hasRef())).toEqual([])
})
