import { execFileSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { prepareDataFolder } from './dashboard-folder.ts'

function projectWith(files: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'synod-dashboard-'))
  onTestFinished(() => rmSync(project, { recursive: true }))
  const folder = join(project, 'dashboard')
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const warn = vi.fn()
  const copies = () =>
    Object.fromEntries(
      globSync(join(folder, 'dashboard.originals-*/*')).map(file => [
        basename(file),
        readFileSync(file, 'utf8'),
      ]),
    )
  return { folder, warn, copies, prepare: () => prepareDataFolder(project, warn) }
}

test.each<[Record<string, string>, string[]]>([
  [{}, ['.gitignore']],
  [{ 'page.tsx': '' }, ['.gitignore']],
  [{ '.gitignore': 'mine' }, ['mine']],
])("[DB30] git ignores the dashboard's files in a folder with %j, and also %j", (files, ignored) => {
  const { folder: cwd, prepare } = projectWith(files)
  prepare()
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...args], { cwd, encoding: 'utf8' })
  git('init', '--quiet')
  const own = ['dashboard.secret', 'traces.db-wal', 'audit.log', 'audit.log.1']
  const others = ['.gitignore', 'page.tsx', 'dashboard.jsonnet', 'mine']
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

test.each(['{"panels":[]}', '// Grafana\n{}', 'null'])(
  '[DB30] a dashboard.json with %j is protected',
  text => {
    expect(projectWith({ 'dashboard.json': text }).prepare).toThrow('would be overwritten')
  },
)

test('[DB30] the first start copies the files that it may change', () => {
  const files = { 'collected.json': '{}', 'incidents.json': '[1]', 'audit.log.1': 'a', 'traces.db-wal': 'b' }
  const { folder, prepare, copies, warn } = projectWith({
    ...files,
    'page.tsx': 'c',
    'dashboard.secret': 'd',
  })
  symlinkSync('/dev/null', join(folder, 'dashboard.log'))
  symlinkSync('missing', join(folder, 'audit.log'))
  prepare()
  expect(copies()).toEqual(files)
  expect(warn.mock.calls).toEqual([[expect.stringContaining(join(folder, 'dashboard.originals-'))]])
})

test('[DB30] a later start copies nothing', () => {
  const { prepare, copies, warn } = projectWith({
    'dashboard.json': '{"secretFile":"secret"}',
    'traces.db': 'a',
  })
  prepare()
  expect(copies()).toEqual({})
  expect(warn).not.toHaveBeenCalled()
})
