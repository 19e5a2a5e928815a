/** Modifies the installed dependencies of the built package, as an update does, and checks which copies run. */

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { compile, importedBy, packageName, root } from '../../cli/packages/compile.ts'
import { manifest } from '../../cli/packages/manifest.ts'
import { buildCode } from '../../cli/packages/synod.ts'
import { runIn, writeFiles } from './recipe.fixture.ts'

const project = realpathSync(mkdtempSync(join(tmpdir(), 'synod-dependencies-')))
const installed = (path: string): string => join(project, 'node_modules', path)
const node = (...args: readonly string[]): Promise<string> => runIn(project, process.execPath, ...args)
const declared = Object.keys(manifest.dependencies).sort()
let chunks: Awaited<ReturnType<typeof buildCode>> = []

/** By package: a function that Synod calls in the first test. The empty name stands for the module itself. */
const probes: Readonly<Record<string, string>> = {
  '@hono/node-server': 'getRequestListener',
  'fastest-levenshtein': 'closest',
  hono: 'Hono',
  nanoid: 'nanoid',
  pino: '',
  ws: 'WebSocketServer',
  yaml: 'parseDocument',
}
const modified = Object.keys(probes)

const program = `
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import { actor, join } from 'synod'
const actors = [actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })]
const server = createServer().listen(0, '127.0.0.1')
await once(server, 'listening')
const options = { actors, data: mkdtempSync('data-'), server, secret: 'x'.repeat(32), deadlineMs: 120_000 }
const app = await join(options)
console.log('count', await app.get(actors[0], 'a').add())
await app.leave()
server.close()`

/** Makes the installed package print a line for each call of the function at `path`. */
function addProbe(name: string, path: string): void {
  const file = createRequire(join(project, 'main.mjs')).resolve(name)
  const probe = `
    function probed(value, [key, ...rest]) {
      if (key) return { ...value, [key]: probed(value[key], rest) }
      const trap = kind => (...args) => (console.log('called ${name}'), Reflect[kind](...args))
      return new Proxy(value, { apply: trap('apply'), construct: trap('construct') })
    }`
  // nanoid is the only ES module.
  const [target, keys] = name === 'nanoid' ? [path, []] : ['module.exports', path.split('.')]
  const source = readFileSync(file, 'utf8').replace(`export const ${target} `, `export let ${target} `)
  writeFileSync(file, `${source}${probe}\n${target} = probed(${target}, ${JSON.stringify(keys)})`)
}

function calledIn(output: string): string[] {
  expect(output).toContain('count 1\n')
  return [...new Set(output.match(/(?<=^called ).*/gm))].sort()
}

beforeAll(async () => {
  chunks = await buildCode(installed('synod/dist'))
  cpSync(join(root, 'package.json'), installed('synod/package.json'))
  for (const name of declared) {
    const source = realpathSync(join(root, 'node_modules', name))
    if (!modified.includes(name)) symlinkSync(source, installed(name))
    else {
      cpSync(source, installed(name), {
        recursive: true,
        filter: file => file !== join(source, 'node_modules'),
      })
      // pnpm keeps a package's dependencies beside it.
      symlinkSync(source.slice(0, -name.length), installed(`${name}/node_modules`))
    }
  }
  for (const [name, path] of Object.entries(probes)) addProbe(name, path)
  for (const name of ['zod', 'msgpackr', '@opentelemetry/api']) {
    const source = realpathSync(join(root, name === 'msgpackr' ? 'runtime' : 'cluster', 'node_modules', name))
    mkdirSync(dirname(installed(name)), { recursive: true })
    symlinkSync(source, installed(name))
  }
  writeFiles(project, { 'main.mjs': program, 'misspelled.yaml': 'nodse: []' })
  cpSync(join(root, 'dashboard/package.json'), installed('synod/dist/synod-cli/dashboard/package.json'))
})
afterAll(() => rmSync(project, { recursive: true }))

test('the package runs the installed copy of each declared dependency', async () => {
  const nodeMain = installed('synod/dist/synod-cli/cluster/src/node/main.js')
  const rejection = await node(nodeMain, 'misspelled.yaml').catch(String)
  const output = `${await node('main.mjs')}${rejection}`
  expect(calledIn(output)).toEqual(modified)
  expect(output).not.toContain('Warning')
  expect(declared.filter(name => !importedBy(chunks).includes(name))).toEqual(modified)
})

test("importing Synod and joining change neither the globals nor the application's modules", async () => {
  const hostState = pathToFileURL(join(import.meta.dirname, 'application/host-state.ts'))
  const names = ['zod', 'msgpackr', 'protobufjs', 'pino', 'ws', '@opentelemetry/api', '@hono/node-server']
  const watched = program.replace(
    "import { actor, join } from 'synod'",
    `import assert from 'node:assert/strict'
    import { createRequire } from 'node:module'
    import { differences, snapshot } from '${hostState}'
    const require = createRequire(import.meta.url)
    const own = Object.fromEntries(${JSON.stringify(names)}.map(name => [name, require(name)]))
    own.zod.config({ customError: () => 'my own message' })
    // The first snapshot loads Node's lazy modules.
    snapshot(own)
    const [before, cached] = [snapshot(own), Object.entries(require.cache)]
    const edit = () => assert.fail('require.cache was edited')
    for (const [file, value] of cached) Object.defineProperty(require.cache, file, { get: () => value, set: edit, configurable: false })
    const { actor, join } = await import('synod')
    await import('synod/client')
    await import('./node_modules/synod/dist/synod/chunk-s3-client.js')
    console.log('import:', differences(before, snapshot(own)).join())`,
  )
  writeFiles(project, {
    'watched.mjs': watched.replace(
      'await app.leave()',
      "console.log('join:', differences(before, snapshot(own)).join())\n$&",
    ),
  })
  const output = await node('watched.mjs')
  expect(output.match(/^(import|join):.*/gm)).toEqual(['import: ', 'join: process on exit'])
})

test('a CommonJS module that re-exports Zod works after an import of Synod', async () => {
  // Node.js finds the exports of this form before it evaluates any module, and keeps Zod in its cache for that.
  writeFiles(project, {
    'schemas.cjs': `const __exportStar = (from, to) => Object.assign(to, from)
      __exportStar(require('zod'), exports)
      exports.Name = require('zod').z.string()`,
    'schemas.mjs': "import 'synod'\nimport { Name } from './schemas.cjs'\nconsole.log(Name.parse('valid'))",
  })
  expect(await node('schemas.mjs')).toContain('valid')
})

test('the fallback copy replaces a missing dependency, and with a warning one of another major version', async () => {
  const file = installed('ws/package.json')
  const original = readFileSync(file, 'utf8')
  writeFileSync(file, JSON.stringify({ ...JSON.parse(original), version: '7.5.0' }))
  renameSync(installed('hono'), installed('moved'))
  onTestFinished(() => {
    writeFileSync(file, original)
    renameSync(installed('moved'), installed('hono'))
  })
  const output = await node('main.mjs')
  expect(calledIn(output).filter(name => ['hono', 'pino', 'ws'].includes(name))).toEqual(['pino'])
  expect(output.match(/SYNOD_BUNDLED_DEPENDENCY.*/g)).toEqual([expect.stringMatching(/ ws, .* 7\.5\.0/)])
})

test('a long string keeps its byte order mark without the native addon of msgpackr', async () => {
  const withMark = program.replace(
    'await app.leave()',
    `const key = '\\ufeff' + 'k'.repeat(80)
    await app.get(actors[0], key).add()
    console.log('found', (await app.list(actors[0], '')).some(row => row.key === key))
    $&`,
  )
  writeFiles(project, {
    'mark.mjs': withMark,
    'no-addon.env': 'MSGPACKR_NATIVE_ACCELERATION_DISABLED=true',
  })
  const output = await node('--env-file=no-addon.env', 'mark.mjs')
  expect(output).toContain('found true\n')
  expect(output).not.toContain('Warning')
})

test('a bundle that includes only Synod needs no package but SQLite', async () => {
  const dir = join(project, 'bundle')
  const bundle = await compile({ input: join(project, 'main.mjs'), external: /^(?!synod)[^./]/, dir })
  writeFiles(dir, { 'package.json': '{ "type": "module" }' })
  expect(importedBy(bundle)).toEqual(['better-sqlite3'])
  expect(calledIn(await node('bundle/main.js'))).toEqual([])
})

test('SECURITY.md lists the bundled packages', () => {
  const read = (file: string): string => readFileSync(join(root, file), 'utf8')
  const namesIn = (section: RegExp): string[] =>
    Array.from(
      section.exec(read('SECURITY.md'))?.[0].matchAll(/`(.*?)`/g) ?? [],
      ([, name = '']) => name,
    ).sort()
  const direct = ['runtime', 'actors', 'cluster', 'library', 'cli', 'dashboard'].flatMap(part =>
    Object.keys(JSON.parse(read(`${part}/package.json`)).dependencies),
  )
  const packages = chunks
    .flatMap(({ moduleIds }) => moduleIds)
    .map(id => packageName(id.replace(/.*node_modules\//, '')))
  const bundled = [...new Set(packages)].filter(name => direct.includes(name)).sort()
  const undeclared = bundled
    .filter(name => !declared.includes(name))
    .map(name => name.replace(/(?<=^@opentelemetry\/).*/, '*'))
  expect(namesIn(/always bundled:\n\n.*?\n\n/s)).toEqual([...new Set(undeclared)])
  expect(namesIn(/fallback copies of.*?\./s)).toEqual(bundled.filter(name => declared.includes(name)))
})
