/** Opening a named pipe that has no writer blocks in the kernel, as a hanging share does. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { pack } from '../format.ts'
import { IsolatedFs } from './isolated-fs.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-isolated-'))
const pipe = join(folder, 'pipe')
execFileSync('mkfifo', [pipe])
afterEach(() => vi.useRealTimers())
afterAll(() => rmSync(folder, { recursive: true }))

test('[BU24] hanging calls leave the thread pool free and time out, and later calls succeed', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const fs = new IsolatedFs()
  for (let round = 0; round < 4; round++) {
    expect(await fs.call('list', folder, '')).toEqual({ files: [], folders: [] })
    const hanging = Array.from({ length: 8 }, () => fs.call('size', pipe).catch(String))
    await pack([])
    vi.runAllTimers()
    for (const error of await Promise.all(hanging)) expect(error).toContain('timed out after 20 s')
  }
  fs.close()
})

test('[BU24] a hanging call does not block process exit', () => {
  const program = `
    const { IsolatedFs } = await import(${JSON.stringify(new URL('isolated-fs.ts', import.meta.url))})
    const fs = new IsolatedFs(3_600_000)
    const alive = setInterval(() => {}, 1_000)
    void fs.call('size', ${JSON.stringify(pipe)})
    await fs.call('list', ${JSON.stringify(folder)}, '')
    clearInterval(alive)
    console.log('done')`
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], { timeout: 60_000 })
  expect(String(output)).toBe('done\n')
})
