/**
 * In an import cycle, the entry point decides whether a module finds its imports initialized. Only static imports that
 * remain at run time count: `import type` is erased, but `import { type T }` still loads its module.
 */
import { globSync, readFileSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import { expect, test } from 'vitest'

/** Source text by path. */
type Sources = Readonly<Record<string, string>>

const root = join(import.meta.dirname, '..', '..')
const packages = ['runtime', 'actors', 'cluster', 'library', 'cli', 'dashboard']
const read = (path: string) => readFileSync(join(root, path), 'utf8')

const entryPoints = new Map(
  packages.flatMap(folder => {
    const { name, exports = {} } = JSON.parse(read(`${folder}/package.json`))
    return Object.entries<string>(exports).map(
      ([subpath, file]) => [posix.join(name, subpath), posix.join(folder, file)] as const,
    )
  }),
)

const product: Sources = Object.fromEntries(
  globSync(`{${packages.join(',')}}/**/*.{ts,tsx}`, {
    cwd: root,
    exclude: (path: string) => ['node_modules', 'dist'].includes(basename(path)),
  })
    .filter(path => !/\.(test|fixture|d)\.tsx?$/.test(path))
    .map(path => [path, read(path)]),
)

test('the product has no runtime import cycle', () => {
  expect(findCycles(product)).toEqual([])
})

test.each([
  ['runtime/src/address.ts', './protocol.ts'],
  ['actors/src/shop/keyspaces.ts', './order.ts'],
  ['actors/src/shop/keyspaces.ts', '@synod/cluster'],
  ['cluster/src/process/failure.ts', '@synod/cli'],
  ['cli/src/edge.ts', '../../dashboard/server/server.ts'],
])('a cycle is found if %s imports %s', (path, specifier) => {
  const planted = { ...product, [path]: `import '${specifier}'\n${product[path]}` }
  expect(findCycles(planted).join('\n')).toContain(path)
})

test.each([
  ["import { a } from './a.ts'", true],
  ["import { type A } from './a.ts'", true],
  ["import a, * as all from './a.ts'", true],
  ["export * from './a.ts'", true],
  ["export {\n  /** It's {@link a}. */\n  a as b,\n} from './a.ts'", true],
  ["import type { A } from './a.ts'", false],
  ["export type * from './a.ts'", false],
  ["export const load = () => import('./a.ts')", false],
  ["// import './a.ts'", false],
])('%j closes a cycle: %s', (statement, isCycle) => {
  const cycles = findCycles({ 'a.ts': "import './b.ts'", 'b.ts': "import './c.ts'", 'c.ts': statement })
  expect(cycles).toEqual(isCycle ? ['a.ts → b.ts → c.ts → a.ts'] : [])
})

/** Depth-first search. Returns one cycle for each back edge. */
function findCycles(sources: Sources): string[] {
  const cycles: string[] = []
  const visited = new Set<string>()
  function visit(path: string, importers: readonly string[]): void {
    const chain = [...importers, path]
    if (importers.includes(path)) cycles.push(chain.slice(importers.indexOf(path)).join(' → '))
    if (visited.has(path)) return
    visited.add(path)
    for (const imported of runtimeImports(path, sources[path] ?? '')) visit(imported, chain)
  }
  for (const path of Object.keys(sources)) visit(path, [])
  return cycles
}

/** Relies on the formatter: these statements start in the first column, and use single quotes. */
function runtimeImports(path: string, source: string): string[] {
  const statements = source
    .replace(/^ *(\/\*[\s\S]*?\*\/|\/\/.*)/gm, '')
    .matchAll(/^(?:import|export) (?!type )(?:[\w$*, ]*(?:\{[\w$,\s]*\})? from )?'([^']+)'/gm)
  return [...statements].flatMap(([, specifier = '']) =>
    specifier.startsWith('.')
      ? posix.join(posix.dirname(path), specifier)
      : (entryPoints.get(specifier) ?? specifier.replace(/^@synod\/(\w+)/, '$1/src')),
  )
}
