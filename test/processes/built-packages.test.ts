/**
 * Builds the package and uses it outside the project. Its declared dependencies are linked from the lockfile's
 * versions, so no registry can change the result. `packages.test.ts` installs it with npm.
 */
import { execFile } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, root } from './cluster.fixture.ts'
import { brokenReferences } from './packages.fixture.ts'

const project = mkdtempSync(join(tmpdir(), 'synod-built-'))
const folder = join(project, 'node_modules', 'synod')
const cli = join(folder, 'dist/synod-cli/synod.js')
// pnpm points NODE_PATH at the workspace, which would hide an undeclared dependency.
const run = (program: string, ...args: readonly string[]) =>
  promisify(execFile)(program, args, { cwd: project, env: { ...process.env, NODE_PATH: '' } })
const manifestOf = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

function link(dependency: string, folder: string) {
  const [source, target] = [join(root, 'node_modules', dependency), join(folder, 'node_modules', dependency)]
  expect(existsSync(source), `${dependency} must be a dependency in the root package.json`).toBe(true)
  mkdirSync(dirname(target), { recursive: true })
  symlinkSync(source, target)
}

const client = `
import { readFileSync } from 'node:fs'
import * as library from 'synod'
import { connect, Refused } from 'synod/client'
const db = connect(process.argv.slice(2), { token: readFileSync('cluster/operator-token', 'utf8').trim() })
const greeting: string | undefined = (await db.get<string>('kv', 'greeting'))?.value
const error = await db.run([{ op: 'check', keyspace: 'kv', key: 'greeting', exists: false }]).catch(error => error)
const sameClass: typeof library.Refused = Refused
console.log(greeting, error instanceof sameClass, error instanceof library.Refused)
db.close()
// @ts-expect-error A key must be a string.
export const wrong = () => db.get('kv', 1)
`

const page = `
import { createClient, type QueryRef } from 'synod/browser'
import { useQuery } from 'synod/react'
export const usePrice = (price: QueryRef<string, number>): number | undefined => useQuery(price, 'a').data
createClient().$close()
// @ts-expect-error A page has no types of Node.js.
process.exit()
`

const live = `
import * as library from 'synod'
import { createClient, type LiveClient, type QueryRef } from 'synod/browser'
const api = { one: library.query({ run: () => 1 }) }
const remote: library.LiveClient<typeof api> = createClient<typeof api>()
const local: LiveClient<typeof api> = remote
export const refs: [QueryRef<undefined, number>, library.QueryRef<undefined, number>] = [remote.one, local.one]
`

beforeAll(async () => {
  await promisify(execFile)(process.execPath, ['cli/packages/build.ts', project], { cwd: root })
  mkdirSync(folder, { recursive: true })
  await run('tar', '-xzf', `synod-${manifestOf(root).version}.tgz`, '-C', folder, '--strip-components=1')
  for (const dependency of Object.keys(manifestOf(folder).dependencies)) link(dependency, folder)
  link('@types/node', project)
  link(`@msgpackr-extract/msgpackr-extract-${process.platform}-${process.arch}`, folder)
  const [, program = ''] = /```ts\n(.*?)```/s.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? []
  expect(program).toContain("from 'synod'")
  writeFileSync(join(project, 'seats.mts'), program)
  writeFileSync(join(project, 'client.mts'), client)
  writeFileSync(join(project, 'page.mts'), page)
  writeFileSync(join(project, 'live.mts'), live)
})
afterAll(() => {
  if (!RealCluster.keepData) rmSync(project, { recursive: true })
})

test("the README's program runs on the library, and its data survives a restart", async () => {
  const buy = (user: string) => run(process.execPath, 'seats.mts', 'a1', user)
  expect(await buy('ann')).toEqual({ stdout: 'ann has seat a1\n', stderr: '' })
  await expect(buy('bob')).rejects.toThrow('ann has this seat')
})

test('the types accept that program and a client, and reject a wrong argument', async () => {
  const program = readFileSync(join(project, 'seats.mts'), 'utf8')
  writeFileSync(join(project, 'wrong.mts'), program.replace('.sell({ user })', '.sell({ user: 40 })'))
  const options = ['--noEmit', '--strict', '--module', 'nodenext', '--pretty', 'false']
  const checked = run(
    join(root, 'node_modules', '.bin', 'tsc'),
    ...options,
    'seats.mts',
    'client.mts',
    'live.mts',
    'wrong.mts',
  )
  await expect(checked).rejects.toMatchObject({
    stdout: expect.stringMatching(/^wrong\.mts.* Type 'number' is not assignable to type 'string'\.\n$/),
  })
})

test('the types for browsers need those of neither Node.js nor React', async () => {
  const options = ['--noEmit', '--strict', '--module', 'preserve', '--lib', 'es2022']
  expect((await run(join(root, 'node_modules', '.bin', 'tsc'), ...options, 'page.mts')).stdout).toBe('')
})

test('[AP200] synod/strict is another name for synod', async () => {
  const program = `
    import * as plain from 'synod'
    import * as strict from 'synod/strict'
    console.log(plain === strict)`
  const { stdout } = await run(process.execPath, '--input-type=module', '-e', program)
  expect(stdout).toBe('true\n')
})

test('synod/better-auth signs a user up on the engine of synod', async () => {
  link('better-auth', project)
  onTestFinished(() => rmSync(join(project, 'node_modules', 'better-auth')))
  const program = `
    import { betterAuth } from 'better-auth'
    import { join } from 'synod'
    import { authActors, synodAdapter } from 'synod/better-auth'
    const options = { baseURL: 'http://127.0.0.1', emailAndPassword: { enabled: true } }
    const app = await join({ actors: authActors(options), data: 'auth' })
    const { api } = betterAuth({ ...options, database: synodAdapter(app) })
    const body = { name: 'Ann', email: 'ann@example.com', password: 'a long password' }
    await api.signUpEmail({ body })
    console.log((await api.signInEmail({ body })).user.name)
    await app.leave()`
  writeFileSync(join(project, 'sign-up.mjs'), program)
  expect(await run(process.execPath, 'sign-up.mjs')).toEqual({ stdout: 'Ann\n', stderr: '' })
})

test('the library adds no globals, and leaves the installed msgpackr unchanged', async () => {
  symlinkSync(join(root, 'runtime/node_modules/msgpackr'), join(folder, 'node_modules', 'msgpackr'))
  onTestFinished(() => rmSync(join(folder, 'node_modules', 'msgpackr')))
  const program = `
    import { pack, unpack } from './node_modules/synod/node_modules/msgpackr/node-index.js'
    const before = Object.keys(globalThis)
    await import('synod')
    console.log(Object.keys(globalThis).filter(key => !before.includes(key)), unpack(pack(/a/g)))`
  expect((await run(process.execPath, '--input-type=module', '-e', program)).stdout).toBe("[] [ 'a', 'g' ]\n")
})

test('the package has each page that it names, an index of them, and no images', async () => {
  expect(brokenReferences(folder)).toEqual([])
  expect(globSync('docs/**/*.*', { cwd: folder }).filter(file => !file.endsWith('.md'))).toEqual([])
  const [, index = ''] = /^The manual: (.*)/m.exec((await run(process.execPath, cli, '--help')).stdout) ?? []
  expect(readFileSync(index, 'utf8')).toMatch(/^# Synod manual/)
})

test('a page that the package lacks would be noticed', () => {
  const page = join(folder, 'docs/reference/limits.md')
  renameSync(page, `${page}.moved`)
  onTestFinished(() => renameSync(`${page}.moved`, page))
  expect(brokenReferences(folder)).toEqual(expect.arrayContaining(['README.md: docs/reference/limits.md']))
})

test('the CLI finds its templates', async () => {
  await run(process.execPath, cli, 'lab', 'commit', '--init', 'protocol.ts')
  expect(existsSync(join(project, 'protocol.ts'))).toBe(true)
})

test('the bundled msgpackr has its native addon', async () => {
  const program = "require('synod'); console.log(Object.keys(require.cache).join(' '))"
  expect((await run(process.execPath, '-e', program)).stdout).toMatch(/msgpackr-extract-\S+\.node\b/)
})

test('the CLI runs a cluster that serves synod/client and the dashboard', async () => {
  const synod = (...args: readonly string[]) => run(process.execPath, cli, ...args, '--data', 'cluster')
  const port = await freeBasePort()
  await synod('start', '--nodes', '1', '--port', String(port), '--detach')
  onTestFinished(async () => {
    await synod('stop')
  })
  await synod('kv', 'put', 'greeting', '"hello"')
  expect((await synod('kv', 'get', 'greeting')).stdout).toContain('hello')
  expect((await run(process.execPath, 'client.mts', `http://127.0.0.1:${port + 1}`)).stdout).toBe(
    'hello true true\n',
  )
  await expect
    .poll(async () => (await asOwner(`http://127.0.0.1:${port}`)).text())
    .toContain('<div id="app">')
  expect(await (await asOwner(`http://127.0.0.1:${port}/assets/licenses.txt`)).text()).toContain('=== react ')
})

test('the library and the programs share one copy of the engine', () => {
  const files = globSync('dist/**/*.js', { cwd: folder, exclude: ['dist/synod/{browser*,playwright}.js'] })
  const code = files.map(file => readFileSync(join(folder, file), 'utf8')).join('\n')
  const sources: string[] = code.match(/^\/\/ (runtime|actors|cluster|library)\/src\/\S+\.ts$/gm) ?? []
  expect(sources).toContain('// actors/src/paxos/acceptor.ts')
  expect(sources.filter((source, index) => sources.indexOf(source) !== index)).toEqual([])
})

test('bundled code and fonts come with their licence texts', () => {
  const read = (file: string) => readFileSync(join(folder, 'dist', file), 'utf8')
  const code = globSync('synod/*.js', { cwd: join(folder, 'dist') })
    .map(read)
    .join('\n')
  // The bundler names each source file in a comment.
  const library = [...code.matchAll(/^\/\/ \S*node_modules\/((?:@[^/]+\/)?[^/]+)/gm)].map(([, name]) => name)
  expect(library).toEqual(expect.arrayContaining(['hono', 'msgpackr', 'pino', 'ws', 'zod']))
  const fonts = ['@fontsource-variable/ibm-plex-sans', '@fontsource/ibm-plex-mono']
  const lab = [...fonts, 'react', 'react-dom', 'scheduler', 'tailwindcss']
  const pages = [...lab, '@base-ui/react', '@tanstack/react-router']
  const expected = {
    'THIRD-PARTY-LICENSES.txt': [...library, ...pages],
    'synod-cli/dashboard/pages/assets/licenses.txt': pages,
    'synod-cli/dashboard/lab.html': lab,
  }
  for (const [file, names] of Object.entries(expected)) {
    const sections = read(file).split(/^=== /m)
    for (const name of new Set(names)) {
      const text = sections.find(section => section.startsWith(`${name} `))
      expect(text ?? '', `${name} in ${file}`).toMatch(/permission|redistribution/i)
    }
  }
})
