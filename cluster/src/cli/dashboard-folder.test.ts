import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createOwnSecret, prepareDataFolder } from './dashboard-folder.ts'

function projectWith(files: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'synod-dashboard-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  mkdirSync(join(project, 'dashboard'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, 'dashboard', name), text)
  return project
}

test.each<[Record<string, string>, string[]]>([
  [{}, ['page.tsx', 'mine']],
  [{ 'page.tsx': '' }, []],
  [{ '.gitignore': 'mine' }, ['mine']],
])("git ignores the dashboard's files in a folder with %j, and also %j", (files, ignored) => {
  const cwd = join(projectWith(files), 'dashboard')
  createOwnSecret(join(cwd, 'dashboard.secret'))
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...args], { cwd, encoding: 'utf8' })
  git('init', '--quiet')
  const own = ['dashboard.secret', 'traces.db-wal', 'audit.log']
  expect(
    git('check-ignore', ...own, 'page.tsx', 'mine')
      .trim()
      .split('\n'),
  ).toEqual([...own, ...ignored])
})

test.each(['{"panels":[]}', '// Grafana\n{}', 'null'])(
  '[DB30] a dashboard.json with %j is protected',
  text => {
    expect(() => prepareDataFolder(projectWith({ 'dashboard.json': text }))).toThrow('would be overwritten')
  },
)

test('[DB30] the settings of an earlier start may be replaced', () => {
  const text = '{"secretFile":"secret"}'
  expect(() => prepareDataFolder(projectWith({ 'dashboard.json': text }))).not.toThrow()
})
