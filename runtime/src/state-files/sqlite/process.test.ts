import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { newFolder } from '../sqlite.fixture.ts'
import { storedVersion, writerProgram, writeUntilKilled } from './crash.fixture.ts'
import { importWithCrashes } from './import-crash.fixture.ts'

test('[DF22] after kill -9, a file holds one whole commit, and every acknowledged one', async () => {
  const folder = newFolder()
  for (const commits of [1, 3, 8]) {
    const acknowledged = await writeUntilKilled(folder, commits)
    expect([acknowledged, acknowledged + 1]).toContain(storedVersion(folder))
  }
})

test('[DF33] after kill -9, an import continues at its last commit', () =>
  importWithCrashes(newFolder(), () => 2))

async function runWithPreload(source: string) {
  const folder = newFolder()
  const preload = join(folder, 'preload.cjs')
  writeFileSync(preload, `const threads = require('node:worker_threads'); ${source}`)
  const args = ['--require', preload, '--import', preload, writerProgram, folder, '3']
  const env = { ...process.env, NODE_OPTIONS: `--require "${preload}"` }
  const { stderr } = await promisify(execFile)(process.execPath, args, { env })
  expect(storedVersion(folder)).toBe(3)
  return stderr
}

test('[DF27] the worker loads no preloaded module, and the process ends after its last write', async () => {
  expect(await runWithPreload(`if (!threads.isMainThread) throw new Error('preloaded')`)).toBe('')
})

test('[DF27] without workers, writes succeed with a warning', async () => {
  const stderr = await runWithPreload(`threads.Worker = function () { throw new Error('not allowed') }`)
  expect(stderr).toMatch(/checkpoints will block the event loop: not allowed/)
})

test('[DF24, DF27] a worker that dies fails the write, and is not taken for corruption', async () => {
  await expect(runWithPreload(`process.on('worker', worker => worker.terminate())`)).rejects.toThrow(
    /StorageError: .*the storage thread failed/,
  )
})
