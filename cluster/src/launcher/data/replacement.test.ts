import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Failure } from '../../process/failure.ts'
import { Replacement } from './replacement.ts'

const crash = vi.hoisted(() => ({ after: Number.POSITIVE_INFINITY, error: new Error('crash') }))
vi.mock('node:fs', async original => {
  const fs = await original<typeof import('node:fs')>()
  const counted = (['renameSync', 'rmSync', 'rmdirSync', 'mkdirSync'] as const).map(name => [
    name,
    (...args: unknown[]) => {
      if (crash.after-- <= 0) throw crash.error
      return Reflect.apply(fs[name], fs, args)
    },
  ])
  return { ...fs, ...Object.fromEntries(counted) }
})

const layout = (nodes: string[]) => JSON.stringify({ nodes, keyspaces: {} })
const before = {
  'layout.json': layout(['n1', 'n2']),
  secret: 'old',
  'n1/node.db': 'old',
  'n2/node.db': 'old',
  'a.synod': 'kept',
}
const after = { 'layout.json': layout(['n1']), 'n1/node.db': 'new', 'a.synod': 'kept' }

function folderWith(files: Record<string, string>) {
  const data = mkdtempSync(join(tmpdir(), 'synod-replacement-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(data, name)), { recursive: true })
    writeFileSync(join(data, name), text)
  }
  return data
}

function contents(data: string) {
  const files = readdirSync(data, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile())
  const paths = files.map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(paths.map(path => [relative(data, path), readFileSync(path, 'utf8')]))
}

test.each([
  ['commit', after],
  ['rollBack', before],
] as const)(
  '[BU36] a crash at any step up to the end of %s leaves the old or the new data',
  (end, expected) => {
    for (let steps = 0, isComplete = false; !isComplete; steps++) {
      const data = folderWith(before)
      crash.after = steps
      try {
        const replacement = new Replacement(data)
        replacement.begin(['n1'], [])
        writeFileSync(join(replacement.staged(), 'layout.json'), after['layout.json'])
        writeFileSync(join(replacement.staged('n1'), 'node.db'), 'new')
        replacement.install()
        replacement[end]()
        isComplete = true
        expect(steps).toBeGreaterThan(15)
        expect(contents(data)).toEqual(expected)
      } catch (error) {
        if (error !== crash.error) throw error
      } finally {
        crash.after = Number.POSITIVE_INFINITY
      }
      const next = new Replacement(data)
      next.recover()
      next.commit()
      expect([before, after], `after ${steps} steps`).toContainEqual(contents(data))
      expect(existsSync(join(data, '.replacement'))).toBe(false)
    }
  },
)

test.each(['n2/backups/b.synod', 'n1/needed'])('[BU36] %s is not deleted with the data', name => {
  const files = { ...before, [name]: 'precious' }
  const data = folderWith(files)
  expect(() => new Replacement(data).begin(['n1'], [join(data, 'n1/needed')])).toThrow(`${name}: move it`)
  expect(contents(data)).toEqual(files)
})

test('[BU36] a failed start puts the old data back, and says so', () => {
  const data = folderWith(before)
  const replacement = new Replacement(data)
  replacement.begin(['n1'], [])
  replacement.install()
  writeFileSync(join(data, 'n1/node.db'), 'incomplete')
  expect(String(replacement.abort(new Failure('disk full')))).toMatch(/disk full\n.* is unchanged/)
  expect(contents(data)).toEqual(before)
})
