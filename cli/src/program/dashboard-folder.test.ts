import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDashboardFile } from '@synod/cluster/launcher/data/dashboard-files.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { chooseDataFolder, prepareDataFolder } from './dashboard-folder.ts'

function projectWith(files: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'synod-dashboard-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  const folder = join(project, 'dashboard')
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const warn = vi.fn()
  return { project, folder, warn, prepare: () => prepareDataFolder(project, warn) }
}

test.each<[Record<string, string>, string[]]>([
  [{}, ['.gitignore']],
  [{ 'page.tsx': '' }, ['.gitignore']],
  [{ '.gitignore': 'mine' }, ['mine']],
])("git ignores the dashboard's files in a folder with %j, and also %j", (files, ignored) => {
  const { folder: cwd, prepare } = projectWith(files)
  prepare()
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...args], { cwd, encoding: 'utf8' })
  git('init', '--quiet')
  const own = ['dashboard.secret', 'traces.db-wal', 'audit.log', 'audit.log.1', 'traces.db.aside-1']
  const others = [
    '.gitignore',
    'page.tsx',
    'dashboard.jsonnet',
    'audit.log-viewer.tsx',
    'incidents.json.ts',
    'mine',
  ]
  expect([...own, ...others].filter(isDashboardFile)).toEqual(own)
  expect(
    git('check-ignore', ...own, ...others)
      .trim()
      .split('\n'),
  ).toEqual([...own, ...ignored])
})

test('a second start adds no rules, also after a checkout with CRLF', () => {
  const { folder, prepare } = projectWith({})
  const file = join(folder, '.gitignore')
  prepare()
  const text = readFileSync(file, 'utf8').replaceAll('\n', '\r\n')
  writeFileSync(file, text)
  prepare()
  expect(readFileSync(file, 'utf8')).toBe(text)
})

test('an unusable .gitignore causes only a warning', () => {
  const { folder, prepare, warn } = projectWith({})
  mkdirSync(join(folder, '.gitignore'))
  prepare()
  expect(warn.mock.calls).toEqual([[expect.stringContaining('cannot update')]])
})

test.each([
  ['dashboard.json', '{"panels":[]}'],
  ['dashboard.json', '// Grafana\n{}'],
  ['dashboard.json', 'null'],
  ['dashboard.json', '{"secretFile":"mine"}'],
  ['incidents.json', '[]'],
  ['collected.json', '{}'],
])("the user's %s with %j selects a subfolder", (name, text) => {
  const { project, folder, warn } = projectWith({ [name]: text })
  expect(chooseDataFolder(project, warn)).toBe(join(project, '.synod-dashboard'))
  expect(warn.mock.calls).toEqual([[expect.stringContaining(join(folder, name))]])
})

test.each<Record<string, string>>([
  {},
  { 'dashboard.json': '' },
  { 'dashboard.json': '{"secretFile":"secret","nodes":[],"listen":{"port":8000}}', 'incidents.json': '[]' },
  { 'traces.db': 'a', 'audit.log': 'b', secret: 'c' },
])('a folder with %j is used as given', files => {
  const { project, warn } = projectWith(files)
  expect(chooseDataFolder(project, warn)).toBe(project)
  expect(warn).not.toHaveBeenCalled()
})
