/** The built library under `node --permission`, with the flags of docs/reference/limits.md. */
import { execFile } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { manifest } from '../../cli/packages/manifest.ts'
import { buildCode } from '../../cli/packages/synod.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { MockBucket } from '../releases/mock-bucket.ts'
import { ensureServer } from '../server-package.ts'
import { root } from './cluster.fixture.ts'

const project = realpathSync(mkdtempSync(join(tmpdir(), 'synod-permission-')))
const main = join(project, 'main.mjs')
const program = `
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { actor, join } from 'synod'
const { crashes, copy, serves, ...options } = JSON.parse(process.argv[2])
const index = { count: state => state.count }
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), index, on: { add: state => ++state.count } })
if (serves) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  Object.assign(options, { server, secret: 'x'.repeat(32) })
}
const app = await join({ actors: [Counter], data: 'data', deadlineMs: 120_000, ...options })
console.log(await app.get(Counter, 'a').add())
if (crashes) process.kill(process.pid, 'SIGKILL')
if (copy) await app.backup(copy, { encryption: false })
while (options.backup && !readdirSync(options.backup.folder).some(name => name.endsWith('.synod'))) await sleep(50)
await app.leave()
options.server?.close()`

beforeAll(async () => {
  const installed = join(project, 'node_modules', 'synod')
  await buildCode(join(installed, 'dist'))
  cpSync(join(root, 'package.json'), join(installed, 'package.json'))
  mkdirSync(join(project, 'node_modules', '@hono'))
  for (const name of Object.keys(manifest.dependencies))
    symlinkSync(realpathSync(join(root, 'node_modules', name)), join(project, 'node_modules', name))
  writeFileSync(main, program)
})
afterAll(() => rmSync(project, { recursive: true }))

function sandbox() {
  const cwd = mkdtempSync(join(project, 'run-'))
  const reads = [project, join(root, 'node_modules')].map(path => `--allow-fs-read=${path}`)
  return {
    cwd,
    flags: ['--permission', ...reads, `--allow-fs-write=${cwd}`, '--allow-addons', '--allow-worker'],
    async run(
      [command = '', ...args]: readonly string[],
      options: object = {},
      variables: object = {},
    ): Promise<number> {
      const env = { ...process.env, NODE_PATH: '', HOME: join(project, 'home'), ...variables }
      return Number(
        (await promisify(execFile)(command, [...args, main, JSON.stringify(options)], { cwd, env })).stdout,
      )
    },
  }
}

test.for([nodeVersions.oldest, process.versions.node, nodeVersions.newest])(
  '[ST90] an application survives a crash, takes backups and restores them on Node %s',
  async version => {
    const { cwd, flags, run } = sandbox()
    const node = [version === process.versions.node ? process.execPath : await ensureNode(version), ...flags]
    const online = version === nodeVersions.newest ? [...node, '--allow-net'] : node
    const bucket = new MockBucket(join(cwd, 'bucket'))
    await bucket.listen()
    onTestFinished(() => bucket.close())
    await expect(run(node, { crashes: true })).rejects.toMatchObject({ signal: 'SIGKILL' })
    expect(
      await run([...node, '--allow-child-process'], { backup: { folder: 'backups' }, copy: 'copy.synod' }),
    ).toBe(2)
    expect(await run(online, { data: 'second', restore: 'copy.synod', copy: 's3://test/copy.synod' })).toBe(3)
    expect(await run(online, { data: 'third', restore: 's3://test/copy.synod', serves: true })).toBe(4)
  },
)

test('[ST90] access to an existing data folder is enough', async () => {
  const { cwd, run } = sandbox()
  mkdirSync(join(cwd, 'data'))
  const reads = [join(project, 'node_modules'), join(root, 'node_modules'), join(cwd, 'data')].map(
    path => `--allow-fs-read=${path}`,
  )
  const node = [process.execPath, '--permission', ...reads, `--allow-fs-write=${cwd}/data`, '--allow-addons']
  await expect(run(node)).rejects.toThrow('add --allow-worker')
  for (const count of [1, 2]) expect(await run([...node, '--allow-worker'])).toBe(count)
})

test('[ST90] the same paths are flushed as without the permission model, and a failed flush stops the start', async () => {
  const { path: strace, env } = await ensureServer('strace')
  const traced = [strace, '-f', '-y', '-o', 'trace', '-e', 'trace=fsync']
  const flushedPaths = async (isRestricted: boolean): Promise<Set<string>> => {
    const { cwd, flags, run } = sandbox()
    await run(
      [...traced, '--seccomp-bpf', process.execPath, ...(isRestricted ? flags : [])],
      { copy: 'copy.synod' },
      env,
    )
    const calls = readFileSync(join(cwd, 'trace'), 'utf8').matchAll(/fsync\(\d+<(.*?)>/g)
    return new Set([...calls].map(([, path = '']) => path.replace(cwd, '.').replace(/[\da-f]{8,}|\d+/g, 'N')))
  }
  // Which state files are flushed depends on the timing of checkpoints.
  const expected = [...(await flushedPaths(false))].filter(path => !path.startsWith('./data/state/'))
  expect(expected).toEqual(expect.arrayContaining(['./data', expect.stringMatching(/json\.N$/)]))
  expect([...(await flushedPaths(true))]).toEqual(expect.arrayContaining(expected))

  const { cwd, flags, run } = sandbox()
  const failing = [...traced, '-P', join(cwd, 'data'), '-e', 'inject=fsync:error=EIO']
  await expect(run([...failing, process.execPath, ...flags], {}, env)).rejects.toThrow(
    'EIO: i/o error, fsync',
  )
})
