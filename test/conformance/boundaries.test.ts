/**
 * Imports point one way (layers.ts). These tests plant violations, to show that the linter catches them and accepts
 * everything else.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { foldersOf, importTables, layerOf, linterRules, named, trees } from './layers.ts'

const root = join(import.meta.dirname, '..', '..')
const planted: readonly [file: string, from: string, allowed: boolean][] = [
  ['runtime/src/a.ts', '@synod/actors', false],
  ['runtime/src/b.ts', '../../actors/src/index.ts', false],
  ['runtime/src/c.ts', 'ws', true],
  ['actors/src/a.ts', '@synod/runtime/host', false],
  ['actors/src/b.ts', 'node:fs', false],
  ['actors/src/h.ts', '@synod/runtime', false],
  ['actors/src/c.ts', '../../runtime/src/codec.ts', false],
  ['actors/src/d.ts', '@synod/cluster', false],
  ['actors/src/paxos/e.ts', 'ws', false],
  ['actors/src/f.fixture.ts', '@synod/runtime/simulation', true],
  ['actors/src/f.ts', '@synod/runtime/protocol', true],
  ['actors/src/paxos/g.ts', '../replicated/group.ts', true],
  ['actors/src/paxos/h.ts', '../replica/state.ts', false],
  ['actors/src/paxos/i.ts', '../replications.ts', false],
  ['actors/src/paxos/j.test.ts', '../replica/replica.ts', true],
  ['actors/src/replica/a.ts', '../paxos/ballot.ts', false],
  ['actors/src/replicated/a.ts', '../paxos/replication.ts', false],
  ['actors/src/concurrency/a.ts', '../transactions/operations.ts', false],
  ['actors/src/another-log/a.ts', '../paxos/ballot.ts', false],
  ['actors/src/another-log/b.ts', './state.ts', true],
  ['actors/src/sharding/a.ts', '../transactions/messages.ts', false],
  ['actors/src/transactions/a.ts', '../sessions/messages.ts', false],
  ['actors/src/transactions/b.ts', '../sharding/shard-map.ts', true],
  ['actors/src/transactions/leader/a.ts', '../../paxos/ballot.ts', false],
  ['actors/src/transactions/leader/b.ts', '../../concurrency/waiting.ts', true],
  ['actors/src/sessions/a.ts', '../services/messages.ts', false],
  ['actors/src/services/a.ts', '../shop/order.ts', false],
  ['actors/src/services/b.ts', '../sessions/messages.ts', true],
  ['actors/src/shop/a.ts', '../placement.ts', false],
  ['actors/src/vr/a.ts', '../paxos/ballot.ts', false],
  ['actors/src/vr/b.ts', '../replica/state.ts', false],
  ['actors/src/vr/c.ts', '../replicated/log.ts', true],
  ['runtime/src/kernel/a.ts', '../recorder/recorder.ts', false],
  ['runtime/src/kernel/b.ts', 'node:fs', false],
  ['runtime/src/kernel/c.ts', '../storage/storage.ts', true],
  ['actors/src/replica/snapshots/a.ts', '../../upgrade/segments.ts', true],
  ['actors/src/paxos/k.ts', '../upgrade/old-rules.ts', false],
  ['actors/src/upgrade/a.ts', '../replica/state.ts', false],
  ['actors/src/upgrade/b.ts', '../replica/state-pointer.ts', true],
  ['runtime/src/compat/a.ts', './system.ts', true],
  ['cluster/src/node/e.ts', '../../../runtime/src/node/node.ts', false],
  ['cluster/src/node/gossip/a.ts', '../capacity/policy.ts', false],
  ['cluster/src/node/capacity/a.ts', '../cluster-version/cluster-version.ts', false],
  ['cluster/src/node/capacity/b.ts', '../gossip/messages.ts', true],
  ['cluster/src/a.ts', '@synod/dashboard', false],
  ['cluster/src/b.ts', '@synod/bench', false],
  ['cluster/src/process/a.ts', '../config/config.ts', false],
  ['cluster/src/process/a.test.ts', '../config/config.ts', true],
  ['cluster/src/node/gateway/a.ts', '../routes/kv.ts', false],
  ['cluster/src/node/gateway/b.ts', '../../client/index.ts', false],
  ['cluster/src/node/gateway/c.ts', '../../config/suggestions.ts', true],
  ['cluster/src/node/d.ts', './admin/admin.ts', true],
  ['cluster/src/client/a.ts', '../node/host.ts', false],
  ['cli/src/commands/a.ts', '../program/output.ts', true],
  ['cli/src/verify/a.ts', '../program/output.ts', false],
  ['cli/src/verify/b.ts', '@synod/library', false],
  ['cli/src/verify/c.ts', '@synod/cluster/node/host.ts', false],
  ['cli/src/verify/d.ts', '@synod/cluster/backup/format.ts', true],
  ['cluster/src/d.ts', '@synod/library', false],
  ['cluster/src/e.test.ts', '../../library/src/index.ts', false],
  ['library/src/a.ts', '@synod/cli', false],
  ['library/src/live/a.ts', '@synod/cluster/launcher/launcher.ts', false],
  ['library/src/browser/a.ts', '@synod/cluster/client', false],
  ['library/src/runs/queues/model/a.ts', '../admission.ts', false],
  ['library/src/data/model/actors/a.ts', '../../store/store.ts', false],
  ['library/src/data/model/actors/b.ts', '../../../runs/journal/journal.ts', true],
  ['library/src/data/transactions/a.ts', '../../runs/worker/engine.ts', false],
  ['library/src/runs/worker/a.ts', '../../data/transactions/drafts.ts', true],
  ['library/src/runs/worker/b.ts', '../../index.ts', false],
  ['library/src/data/groups/remote/a.ts', '../../calls/actor-calls.ts', false],
  ['library/src/new-folder/a.ts', '../runs/worker/engine.ts', false],
  ['cluster/src/new-folder/a.ts', '../config/config.ts', false],
  ['cli/packages/a.ts', '../../dashboard/server/server.ts', false],
  ['cli/packages/synod-cli.ts', '../../dashboard/server/server.ts', true],
  ['cli/src/commands/b.ts', '../../../actors/src/index.ts', false],
  ['cluster/src/c.ts', '@synod/actors', true],
  ['dashboard/server/a.ts', '@synod/runtime/host', false],
  ['dashboard/server/b.ts', '../../cli/src/edge.ts', false],
  ['dashboard/server/c.ts', '@synod/cluster', true],
]
const folders: string[] = []
afterAll(() => Promise.all(folders.map(folder => rm(folder, { recursive: true }))))

test('the linter refuses every import that points the wrong way, and no other', async () => {
  const refused = await lint(
    planted.map(([file, from]) => [file, `import { x } from '${from}'\n\nexport const y = x\n`]),
    'noRestrictedImports',
  )
  const expected = planted.filter(([, , allowed]) => !allowed).map(([file]) => file)
  expect([...refused].sort()).toEqual(expected.sort())
})

test('the linter forbids clocks and timers to actors, and to nobody else', async () => {
  const text =
    'export const now = () => Date.now()\n\nexport const later = (f: () => void) => setTimeout(f, 1)\n'
  const files = ['actors/src/a.ts', 'actors/src/a.test.ts', 'runtime/src/a.ts', 'cluster/src/a.ts']
  const refused = await lint(
    files.map(file => [file, text]),
    'noRestrictedGlobals',
  )
  expect([...refused]).toEqual(['actors/src/a.ts'])
})

test('biome.layers.json and imports.md are as layers.ts writes them', async () => {
  const [rules, page] = await Promise.all(
    ['biome.layers.json', 'imports.md'].map(file => readFile(join(import.meta.dirname, file), 'utf8')),
  )
  expect(rules).toBe(linterRules())
  expect(page).toBe(importTables(page ?? ''))
})

test('the table names only what exists, and a name without a file is noticed', () => {
  const missing = (paths: readonly string[]) => paths.filter(path => !existsSync(join(root, path)))
  expect(missing([...named(), 'dashboard/src'])).toEqual(['dashboard/src'])
})

test.each(Object.entries(trees))(
  'each folder of %s has a layer, and imports only those below',
  (tree, { layers }) => {
    expect(Object.keys(layers).sort()).toEqual(
      [...new Set(foldersOf(tree).map(folder => layerOf(folder, layers)))].sort(),
    )
    const order = Object.keys(layers)
    const upwards = Object.entries(layers).flatMap(([folder, { imports }], at) =>
      imports.filter(path => order.indexOf(path) >= at).map(path => `${folder} → ${path}`),
    )
    expect(upwards).toEqual([])
  },
)

/** Lints files in their own folder with the project's configuration. Returns those that break the rule. */
async function lint(files: readonly (readonly [string, string])[], rule: string): Promise<Set<string>> {
  const folder = await mkdtemp(join(tmpdir(), 'synod-boundaries-'))
  folders.push(folder)
  const config = JSON.parse(await readFile(join(root, 'biome.json'), 'utf8'))
  delete config.$schema
  await writeFile(join(folder, 'biome.json'), JSON.stringify({ ...config, vcs: { enabled: false } }))
  for (const file of config.extends) await cp(join(root, file), join(folder, file))
  for (const [file, text] of files) {
    await mkdir(dirname(join(folder, file)), { recursive: true })
    await writeFile(join(folder, file), text)
  }
  const report = await biome(folder)
  return new Set(
    report.diagnostics
      .filter(({ category }) => category === `lint/style/${rule}`)
      .map(({ location }) =>
        (typeof location.path === 'string' ? location.path : location.path.file).replace(`${folder}/`, ''),
      ),
  )
}

interface Report {
  readonly diagnostics: readonly {
    readonly category: string
    readonly location: { readonly path: string | { readonly file: string } }
  }[]
}

function biome(folder: string): Promise<Report> {
  const command = join(root, 'node_modules', '.bin', 'biome')
  return new Promise((resolve, reject) => {
    execFile(
      command,
      ['lint', '--reporter=json', '--max-diagnostics=200', '.'],
      { cwd: folder },
      (error, stdout, stderr) => {
        if (stdout.trim() === '') reject(error ?? new Error(stderr))
        else resolve(JSON.parse(stdout) as Report)
      },
    )
  })
}
