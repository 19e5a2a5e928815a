/** Each project is loaded in a real process, because Vitest would resolve and compile its imports itself. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'

const script = `
  import { loadDefinitions } from ${JSON.stringify(new URL('../commands/actor-module.ts', import.meta.url))}
  const result = await loadDefinitions(process.argv[1], []).then(
    ({ actors }) => actors.map(({ definition }) => definition.state()),
    error => error.message,
  )
  console.log(JSON.stringify(result))`

async function load(files: Record<string, string>): Promise<unknown> {
  const cwd = mkdtempSync(join(tmpdir(), 'synod-module-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text)
  }
  const args = ['--input-type=module', '--eval', script, Object.keys(files)[0] as string]
  const env = { ...process.env, VITE_PLAN: 'free' }
  return JSON.parse((await promisify(execFile)(process.execPath, args, { cwd, env })).stdout)
}

const exporting = (state: string) => `export const A = { type: 'a', definition: { state: () => (${state}) } }`

test.each(['module', 'commonjs'])('[MG14] it loads a tsc or Next.js project of type %s', async type => {
  const state = await load({
    'src/actors.ts': `
      import 'server-only'
      import { Shape, bare } from './bare'
      import { Only } from './types'
      import { emitted } from './emitted.js'
      import { Plan, Box } from '@/lib'
      import { View, label } from './view.js'
      import { based } from 'src/based'
      import data from './data.json'
      import other from './data.json' with { type: 'json' }
      const shape: Shape | Only = await Promise.resolve(bare)
      ${exporting('[shape, emitted, Plan.Pro, new Box(4).size, label, based, data.n, other.n, import.meta.env.VITE_PLAN]')}`,
    'src/bare.ts': 'export type Shape = number\nexport const bare = 1',
    'src/types.d.ts': 'export interface Only {}',
    'src/emitted.ts': 'export const emitted = 2',
    'src/lib/index.ts':
      'export enum Plan { Pro = 3 }\nexport class Box { constructor(readonly size: number) {} }',
    'src/view.tsx': 'export const View = () => <p>text</p>\nexport const label: number = 5',
    'src/based.ts': 'export const based = 6',
    'src/data.json': '{ "n": 7 }',
    'package.json': JSON.stringify({ type }),
    'tsconfig.json': '\ufeff{\r\n  // A comment\r\n  "extends": "./base",\r\n}',
    'base.json': '{ "compilerOptions": { "baseUrl": ".", "paths": { "@/*": ["none/*", "src/*"] } } }',
  })
  expect(state).toEqual([[1, 2, 3, 4, 5, 6, 7, 7, 'free']])
})

const paths = '{ "compilerOptions": { "paths": { "@/*": ["./src/*"], "two": ["./src/two.js"] } } }'

test.each([
  { 'jsconfig.json': paths },
  { 'tsconfig.json': '{ "references": [{ "path": "./tsconfig.app.json" }] }', 'tsconfig.app.json': paths },
])('[MG14] it finds the paths in %o', async configs => {
  const state = await load({
    'src/actors.js': `import { one } from '@/one'\nimport { two } from 'two'\n${exporting('[one, two]')}`,
    'src/one.js': 'export const one = 1',
    'src/two.js': 'export const two = 2',
    'package.json': '{ "type": "module" }',
    ...(configs as object),
  })
  expect(state).toEqual([[1, 2]])
})

test('[MG14] a file that Node.js can run is not compiled', async () => {
  expect(await load({ 'actors.mts': exporting('String(( a: 1 )=>a)') })).toEqual(['( a    )=>a'])
})

test.each([
  ["import 'virtual:routes'", 'virtual:routes'],
  ["import './page.css'", 'page.css'],
  ["throw new Error('DATABASE_URL is not set')", 'DATABASE_URL is not set'],
])('[MG14] the error for %s names the cause and the remedy', async (text, cause) => {
  const message = await load({ 'actors.ts': text, 'page.css': 'p { color: red }' })
  expect(message).toContain(cause)
  expect(message).toContain('move the definitions')
})
