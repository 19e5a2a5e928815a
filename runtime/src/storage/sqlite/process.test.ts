/** Rules that concern the descriptors of a whole process. */
import { spawnSync } from 'node:child_process'
import { cpSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, later, newFolder } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

afterEach(cleanUp)

function run(program: string, ...args: string[]): string {
  const command = [process.execPath, join(import.meta.dirname, program), ...args]
  const { stdout, stderr } = spawnSync('sh', ['-c', 'ulimit -n 200 && exec "$@"', 'sh', ...command])
  return `${stdout}${stderr}`
}

it('[ST22] a folder stays locked after its process has copied it, and the copy is not locked', () => {
  const [folder, copy, link] = [join(newFolder(), 'long'.repeat(50)), newFolder(), join(newFolder(), 'link')]
  const store = openSqlite(folder)
  later(() => store.close())
  cpSync(folder, copy, { recursive: true })
  symlinkSync(folder, link)
  expect(run('crash.fixture.ts', link, '1')).toContain('in use by another process')
  expect(run('crash.fixture.ts', copy, '1')).toBe('1\n')
})

it('[ST54] a store works without free descriptors, and recovers after its spare ones have run out', () => {
  expect(run('../descriptors.fixture.ts', newFolder())).toBe('5')
})
