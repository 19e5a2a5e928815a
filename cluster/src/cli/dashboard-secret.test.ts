import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createOwnSecret } from './commands/dashboard.ts'

test.each([
  [[], '*\n'],
  [['page.tsx'], '\n/dashboard.secret\n'],
  [['.gitignore'], 'mine\n/dashboard.secret\n'],
])("git ignores the dashboard's secret, and the user's files %j are unaffected", (files, rules) => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-dashboard-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const file of files) writeFileSync(join(folder, file), 'mine')
  createOwnSecret(join(folder, 'dashboard.secret'))
  expect(readFileSync(join(folder, '.gitignore'), 'utf8')).toBe(rules)
})
