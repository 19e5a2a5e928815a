import { mkdtempSync, rmdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { writableFolder } from './failure.ts'

vi.mock(import('node:fs'), async original => {
  const fs = await original()
  return { ...fs, statSync: vi.fn(fs.statSync) as typeof statSync }
})

test('a folder that another process creates after the check is accepted', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-race-'))
  onTestFinished(() => rmdirSync(folder))
  vi.mocked(statSync).mockClear().mockReturnValueOnce(undefined)
  expect(() => writableFolder(folder)).not.toThrow()
  expect(statSync).toHaveBeenCalledWith(tmpdir(), expect.anything())
})
