/** Installs the tarball with npm, in folders outside the repository. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { ensureServer } from '../server-package.ts'
import { root } from './cluster.fixture.ts'
import { startMinio } from './minio.fixture.ts'
import { contentsOf } from './packages.fixture.ts'

const place = mkdtempSync(join(tmpdir(), 'synod-packages-'))
const tools = join(place, 'tools')
const app = join(place, 'app')
let oldNode = ''
let leastNode = ''

const run = (cwd: string, program: string, ...args: readonly string[]) =>
  promisify(execFile)(program, args, { cwd, timeout: 300_000, env: { ...process.env, NO_COLOR: '1' } })
const install = (cwd: string, ...packages: readonly string[]) =>
  run(cwd, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...packages)
const synod = (...args: readonly string[]) => run(tools, 'npx', '--no-install', 'synod', ...args)

beforeAll(async () => {
  const build = run(root, process.execPath, 'cli/packages/build.ts', place)
  ;[oldNode, leastNode] = await Promise.all([
    ensureNode(nodeVersions.tooOld),
    ensureNode(nodeVersions.oldest),
    build,
  ])
  mkdirSync(tools)
  writeFileSync(join(tools, 'package.json'), '{}')
  await install(tools, join(place, `synod-${release}.tgz`))
  await run(place, 'git', 'init', app)
  await synod('new-app', app)
  await install(app)
})
afterAll(() => rmSync(place, { recursive: true, force: true }))

test.each(['nodenext', 'bundler'])(
  'a strict compiler with module resolution %s accepts the types',
  async kind => {
    const module = kind === 'bundler' ? 'esnext' : kind
    // Without `types`, a compiler knows Node's only if the package asks for them.
    const options = ['--module', module, '--moduleResolution', kind, '--types', '', '--skipLibCheck', 'false']
    expect((await run(app, 'npx', '--no-install', 'tsc', ...options)).stdout).toBe('')
  },
)

test('an application runs on the oldest Node that its package names, and on that of the project', async () => {
  const { engines } = JSON.parse(readFileSync(join(app, 'node_modules/synod/package.json'), 'utf8'))
  expect(`${engines.node}.0`).toBe('>=22.18.0')
  for (const node of [leastNode, process.execPath]) {
    const { stdout } = await run(app, node, '--test', '--test-force-exit', '--test-reporter', 'tap')
    expect(stdout).toContain('# pass 1\n')
  }
})

test("the test of a new application does not open a deployment's data", async () => {
  const data = join(place, 'deployed')
  await run(app, 'env', `SYNOD_OPTIONS=${JSON.stringify({ data })}`, 'npm', 'test')
  expect(existsSync(data)).toBe(false)
})

test('an older Node gets one sentence', async () => {
  const refused = run(app, oldNode, '--input-type=module', '--eval', "import 'synod'")
  const stderr = 'synod needs Node 22.18 or newer, and this is Node 20.19.0.\n'
  await expect(refused).rejects.toMatchObject({ code: 1, stdout: '', stderr })
})

const program = `
import { readdirSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { actor, join, Refused } from 'synod'
import * as client from 'synod/client'
if (client.Refused !== Refused) throw new Error('the error classes differ')
const folder = process.argv[2]
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: counter => ++counter.count } })
join({ actors: [Counter], data: 'data', backup: { folder, everyMs: 1000 } }).then(async app => {
  console.log(await app.get(Counter, 'visits').add())
  while (!readdirSync(folder).some(name => name.endsWith('.synod'))) await setTimeout(50)
  await app.leave()
})
`

test('an application with scheduled backups runs as a single bundled file', async () => {
  await install(tools, 'esbuild@0.28.2')
  writeFileSync(join(app, 'bundled.ts'), program)
  const elsewhere = join(place, 'elsewhere')
  mkdirSync(elsewhere)
  for (const [at, format] of ['esm', 'cjs'].entries()) {
    const file = join(app, `bundled.${format === 'cjs' ? 'cjs' : 'mjs'}`)
    const options = [
      '--bundle',
      '--minify',
      '--keep-names',
      '--platform=node',
      '--external:better-sqlite3',
      `--format=${format}`,
    ]
    await run(
      tools,
      'npx',
      '--no-install',
      'esbuild',
      join(app, 'bundled.ts'),
      ...options,
      `--outfile=${file}`,
    )
    const started = await run(elsewhere, process.execPath, file, mkdtempSync(join(place, 'backups-')))
    expect(started).toEqual({ stdout: `${at + 1}\n`, stderr: '' })
  }
})

const bucketProgram = `
import { actor, join } from 'synod'
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: counter => ++counter.count } })
join({ actors: [Counter], ...JSON.parse(process.argv[2]) }).then(async app => {
  console.log(await app.get(Counter, 'visits').add())
  await app.leave()
})
`

test('[BU86] encrypted backups in a bucket work from the package, from bundles and from the command', async () => {
  const minio = await startMinio()
  onTestFinished(() => minio.stop())
  const folder = await minio.createBucket()
  const identity = join(place, 'identity.txt')
  const keygen = await ensureServer('age-keygen', 'age')
  await run(place, keygen.path, '-o', identity)
  const { stdout: recipients } = await run(place, keygen.path, '-y', identity)
  await install(tools, 'esbuild@0.28.2')
  writeFileSync(join(tools, 'bucket.mjs'), bucketProgram)
  const bundles = { esm: 'bundle.mjs', cjs: 'bundle.cjs' }
  for (const [format, file] of Object.entries(bundles)) {
    const options = [
      '--bundle',
      '--minify',
      '--platform=node',
      '--external:better-sqlite3',
      `--format=${format}`,
    ]
    await run(tools, 'npx', '--no-install', 'esbuild', 'bucket.mjs', ...options, `--outfile=${file}`)
  }
  for (const [at, file] of ['bucket.mjs', ...Object.values(bundles)].entries()) {
    const options = {
      data: `machine-${at}`,
      restore: folder,
      identity,
      backup: { folder, encryption: { recipients } },
    }
    const result = await run(tools, at === 0 ? leastNode : process.execPath, file, JSON.stringify(options))
    const line =
      at === 0 ? /^.*a new cluster starts empty.*\n$/ : /^.*restoring .* no write .* is missing.*\n$/
    expect(result).toEqual({ stdout: `${at + 1}\n`, stderr: expect.stringMatching(line) })
  }
  const { stdout } = await synod('export', folder, '--timeline', 'latest', '--identity', identity)
  expect(stdout).toContain('"count":3')
})

test('an application loads neither the command line nor the dashboard', async () => {
  const program = `
    import { registerHooks } from 'node:module'
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) })
    await import('synod')
    await import('synod/client')`
  const { stdout } = await run(app, process.execPath, '--input-type=module', '--eval', program)
  const forbidden =
    /\/node_modules\/(synod\/(?!dist\/synod\/|node_modules\/)|(commander|csv-parse|picocolors|protobufjs)\/)/
  expect(stdout).toContain('/dist/synod/client.js')
  expect(stdout).not.toContain('s3-client')
  expect(
    stdout
      .trim()
      .split('\n')
      .filter(url => forbidden.test(url)),
  ).toEqual([])
})

test('git tracks the sources and the package of a new application, but no data or secret', async () => {
  const ignored = [
    'secret',
    'secret.new',
    'web-token',
    'tls/key.pem',
    '.env',
    'data/n1/node.db',
    '.synod-dashboard/dashboard/traces.db',
    'node_modules',
  ]
  const tracked = ['synod.tgz', 'server.ts', 'src/data/users.ts', 'src/refresh-token/route.ts']
  const { stdout } = await run(app, 'git', '-c', 'core.excludesFile=', 'check-ignore', ...ignored, ...tracked)
  expect(stdout.trim().split('\n')).toEqual(ignored)
})

test('a new application gets the same package as the one that created it', () => {
  expect(contentsOf(join(app, 'node_modules/synod'))).toEqual(contentsOf(join(tools, 'node_modules/synod')))
})

test('pnpm adds the package without any setting, and installs a new application', async () => {
  const [empty, project] = [mkdtempSync(join(place, 'pnpm-')), join(place, 'with-pnpm')]
  const pnpm = join(root, 'node_modules/.bin/pnpm')
  writeFileSync(join(empty, 'package.json'), '{}')
  await run(empty, pnpm, 'add', join(place, `synod-${release}.tgz`))
  await run(empty, pnpm, 'exec', 'synod', 'new-app', project)
  await run(project, pnpm, 'install')
  expect((await run(project, pnpm, 'test')).stdout).toMatch(/ fail 0\n/)
})

test.each([
  ['agent', /Tests +3 passed/],
  ['auction', /Tests +7 passed/],
  ['billing', /Tests +8 passed/],
  ['chat', /Tests +3 passed/],
  ['conduit', /Tests +11 passed/],
  ['delivery', /Tests +2 passed/],
])('the %s template passes its own test and type check', async (example, summary) => {
  const project = join(place, example)
  await synod('new-app', project, '--example', example)
  await install(project)
  expect((await run(project, 'npm', 'test')).stdout).toMatch(summary)
  await run(project, 'npm', 'run', 'types')
  await run(project, 'npm', 'run', 'build', '--if-present')
})

test('the bundled X.509 library creates the certificates of a TLS cluster', async () => {
  const port = String(await freeBasePort())
  await synod('start', '--tls', '--nodes', '1', '--port', port, '--data', 'tls', '--detach')
  await synod('kv', 'put', 'greeting', '1', '--data', 'tls').finally(() => synod('stop', '--data', 'tls'))
})

test('the command line runs a cluster with its pages', async () => {
  const port = String(await freeBasePort())
  await synod('start', '--nodes', '1', '--port', port, '--detach')
  try {
    await expect
      .poll(async () => (await asOwner(`http://127.0.0.1:${port}`)).text())
      .toContain('<div id="app">')
    await synod('kv', 'put', 'greeting', '"hello"')
    await expect.poll(async () => (await synod('status')).stdout).toMatch(/^Healthy\./)
  } finally {
    await synod('stop')
  }
})
