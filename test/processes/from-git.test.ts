/** The project itself is a package: installed from git, as the guide says, in folders outside of it. */
import { exec, execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { root } from './cluster.fixture.ts'
import { brokenReferences, contentsOf } from './packages.fixture.ts'

const place = mkdtempSync(join(tmpdir(), 'synod-from-git-'))
const repository = join(place, 'synod.git')
const url = `git+file://${repository}`

/** Commits all files as they are now, without changing the repository, and builds the tarball from them. */
beforeAll(() => {
  git('init', '--quiet')
  git('add', '.')
  git('-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message', 'now')
  const build = ['cli/packages/build.ts', place]
  const tarball = execFileSync(process.execPath, build, { cwd: root, encoding: 'utf8' }).trim()
  execFileSync('tar', ['-xzf', tarball, '-C', place])
})
afterAll(() => rmSync(place, { recursive: true, force: true }))

const program = `
import { actor, join } from 'synod'
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: counter => ++counter.count } })
const app = await join({ actors: [Counter], data: 'data' })
console.log(process.versions.node, await app.get(Counter, 'visits').add())
await app.leave()
`

test.each([
  ['npm install', nodeVersions.oldest],
  ['npx -y pnpm add', nodeVersions.newest],
])('%s gives the contents of the tarball, on Node %s', async (install, version) => {
  const PATH = [dirname(await ensureNode(version)), process.env.PATH].join(delimiter)
  const cwd = mkdtempSync(join(place, 'app-'))
  const run = (line: string) => promisify(exec)(line, { cwd, env: { ...process.env, PATH } })
  writeFileSync(join(cwd, 'package.json'), '{}')
  writeFileSync(join(cwd, 'pnpm-workspace.yaml'), permission())
  writeFileSync(join(cwd, 'counter.mjs'), program)

  await run(`${install} ${url}`)
  expect(contentsOf(join(cwd, 'node_modules', 'synod'))).toEqual(contentsOf(join(place, 'package')))
  expect(brokenReferences(join(cwd, 'node_modules', 'synod'))).toEqual([])
  expect((await run('node counter.mjs')).stdout).toBe(`${version} 1\n`)
  await run(`npx synod start --nodes 1 --port ${await freeBasePort()} --detach`)
  try {
    await expect.poll(async () => (await run('npx synod status')).stdout).toMatch(/^Healthy\./)
  } finally {
    await run('npx synod stop')
  }
})

/** What the guide says for pnpm. */
function permission(): string {
  const guide = readFileSync(join(root, 'docs/tutorial/first-actor.md'), 'utf8')
  const [, text = ''] = /```yaml\n(allowBuilds:[\s\S]*?)```/.exec(guide) ?? []
  return text.replace('git+file:///path/to/synod', url).replace('COMMIT', git('rev-parse', 'HEAD').trim())
}

function git(...args: readonly string[]): string {
  return execFileSync('git', [`--git-dir=${repository}`, `--work-tree=${root}`, ...args], {
    encoding: 'utf8',
  })
}
