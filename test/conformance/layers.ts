/**
 * Which folder may import which: one table for the linter and for imports.md. `node test/conformance/layers.ts`
 * writes both anew after a change (`biome.layers.json`, and the tables between the marks).
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'

interface Floor {
  readonly holds: string
  /** Folders, with all inside them, and files. Those inside the folder itself need no mention. */
  readonly imports: readonly string[]
  /** Whether its subfolders form one layer with it: they may import each other, and what it may import. */
  readonly includesSubfolders?: true
}

interface House {
  /** What no floor may import unless it names it, as patterns of the linter. */
  readonly closed: readonly string[]
  /** From the ground up: a floor imports only those before it. A folder without a floor imports no other. */
  readonly floors: Readonly<Record<string, Floor>>
}

/** Package → its code, and the packages that it may import, by what they export. */
const packages: Readonly<
  Record<string, { readonly code: string; readonly imports: readonly string[]; readonly except?: string }>
> = {
  runtime: { code: 'runtime/src', imports: [] },
  actors: { code: 'actors/src', imports: ['runtime'] },
  // The package that people install has the pages in it.
  cluster: { code: 'cluster/src', imports: ['actors', 'runtime'], except: 'cluster/packages/synod-cli.ts' },
  dashboard: { code: 'dashboard', imports: ['cluster'] },
}
/** They measure and test the others. Nobody imports them. */
const outside = ['bench', 'test']

export const houses: Readonly<Record<string, House>> = {
  'actors/src': {
    closed: ['**', '!./**', '!@synod/runtime/protocol'],
    floors: {
      replicated: { holds: 'the contract between logs, replicas and state machines', imports: [] },
      concurrency: { holds: 'locks and escrow', imports: [] },
      paxos: { holds: 'a log', imports: ['replicated'] },
      vr: { holds: 'a second log', imports: ['replicated'] },
      replica: {
        holds: 'the applied state, the same for every log',
        imports: ['replicated'],
        includesSubfolders: true,
      },
      detours: { holds: 'relaying around a broken link', imports: ['replicated'] },
      objects: { holds: 'replicated objects of programs', imports: ['replicated', 'replications.ts'] },
      sharding: { holds: 'which group has which keys', imports: ['replicated', 'big-integer.ts'] },
      transactions: {
        holds: 'the state machine of a shard',
        imports: ['replicated', 'concurrency', 'sharding', 'big-integer.ts'],
      },
      'transactions/leader': {
        holds: 'what only the leader of a shard does',
        imports: ['transactions', 'replicated', 'concurrency', 'sharding', 'retransmission-timer.ts'],
      },
      sessions: {
        holds: 'one request of a client, from any node',
        imports: ['replicated', 'sharding', 'transactions', 'retransmission-timer.ts', 'request-numbers.ts'],
      },
      registers: {
        holds: 'keyspaces on quorums; it answers the requests of sessions, and imports their contracts only',
        imports: [
          'replicated',
          'sharding/shard-map.ts',
          'transactions/operations.ts',
          'transactions/limits.ts',
          'sessions/messages.ts',
          'sessions/caller.ts',
          'request-numbers.ts',
        ],
      },
      services: {
        holds: 'the flow of a request: read, decide, commit, and start over after a conflict',
        imports: ['sharding', 'transactions', 'sessions', 'request-numbers.ts'],
      },
      shop: {
        holds: 'orders, stock and payment',
        imports: ['sharding', 'transactions', 'services'],
      },
      'lab/commit': { holds: 'atomic commit protocols', imports: [] },
      'lab/replication': { holds: 'replication protocols', imports: [] },
      'lab/isolation': { holds: 'isolation levels', imports: [] },
      'lab/locks': { holds: 'locking and deadlocks', imports: [] },
      'lab/quorums': { holds: 'read and write quorums', imports: [] },
      'lab/synod': {
        holds: 'what a cluster runs, for the search of the lab',
        imports: ['replicated', 'paxos', 'replica', 'transactions', 'replications.ts'],
      },
      lab: {
        holds: 'protocols to learn from; no cluster runs them',
        imports: ['lab/commit', 'lab/replication', 'lab/isolation', 'lab/locks', 'lab/quorums', 'lab/synod'],
      },
    },
  },
  'cluster/src': {
    closed: ['../**'],
    floors: {
      process: {
        holds: 'errors, durable files, ports and memory',
        imports: [],
      },
      config: {
        holds: 'the settings of a cluster and of a node, and what nodes must agree on',
        imports: ['process'],
      },
      'recording/event-log': {
        holds: 'the event log: events, faults and per-second statistics',
        imports: [],
      },
      recording: { holds: 'from records to traces; pure', imports: [] },
      backup: { holds: 'backup and restore', imports: ['process', 'config'] },
      'node/metrics': { holds: 'Prometheus metrics', imports: ['process'] },
      'node/logging': { holds: 'the log and the latest events', imports: ['node/metrics'] },
      'node/status': {
        holds: 'node status and readiness',
        imports: ['config', 'recording', 'backup', 'node/metrics', 'node/logging'],
      },
      'node/cluster-version': {
        holds: 'the cluster version',
        imports: ['process', 'config', 'node/status'],
      },
      'node/capacity': {
        holds: 'memory and disk capacity',
        imports: ['process', 'node/metrics', 'node/logging', 'node/cluster-version'],
      },
      'node/backpressure': { holds: 'how much memory clients may use', imports: ['node/metrics'] },
      'node/gateway': {
        holds: 'what every request has: number, trace, body, checked input, problem details',
        imports: ['config', 'node/metrics', 'node/capacity', 'node/backpressure'],
      },
      'node/http': {
        holds: 'the HTTP server and access control',
        imports: ['process', 'config', 'node/metrics', 'node/gateway'],
      },
      'node/routes': {
        holds: 'the routes for clients, one file for each family',
        imports: ['config', 'node/metrics', 'node/backpressure', 'node/gateway', 'node/http'],
      },
      'node/socket': {
        holds: 'the socket of the client library',
        imports: ['process', 'node/backpressure', 'node/gateway'],
      },
      'node/members': {
        holds: 'which nodes belong to the cluster, and which of them have each group',
        imports: [
          'config',
          'recording',
          'node/logging',
          'node/cluster-version',
          'node/capacity',
          'node/gateway',
          'node/http',
          'node/status',
        ],
      },
      'node/shards': {
        holds: 'shards that move, split and merge, and the balancer',
        imports: ['recording', 'node/logging', 'node/gateway', 'node/members'],
      },
      'node/keyspaces': {
        holds: 'adding and removing keyspaces',
        imports: ['config', 'node/gateway', 'node/members', 'node/shards'],
      },
      'node/tokens': {
        holds: 'named API tokens',
        imports: [
          'process',
          'config',
          'node/logging',
          'node/cluster-version',
          'node/gateway',
          'node/http',
          'node/members',
        ],
      },
      'node/admin': {
        holds: 'the routes under `/admin`, for operators',
        imports: [
          'process',
          'config',
          'recording',
          'backup',
          'node/logging',
          'node/cluster-version',
          'node/capacity',
          'node/gateway',
          'node/status',
          'node/members',
          'node/shards',
          'node/keyspaces',
          'node/tokens',
        ],
      },
      node: {
        holds: 'one node process; `host.ts` puts it together',
        imports: ['process', 'config', 'backup'],
      },
      client: { holds: '`@synod/cluster/client`: `connect(urls)`', imports: ['config', 'node/socket'] },
      app: {
        holds: '`@synod/cluster/app`, published as `synod`: actors in the processes of a service',
        imports: ['process', 'config', 'recording', 'backup', 'node', 'client'],
        includesSubfolders: true,
      },
      launcher: {
        holds: 'the parent of the processes of a local cluster; causes their faults',
        imports: ['process', 'config', 'backup', 'node/logging', 'node/gateway', 'node/http', 'node/admin'],
      },
      export: { holds: 'NDJSON export', imports: ['process', 'config', 'backup', 'app'] },
      'verify/checkers': { holds: 'linearizability and serializability checkers', imports: [] },
      verify: { holds: 'consistency checks', imports: ['process', 'backup', 'node/status'] },
      overview: {
        holds: 'cluster overview and health status',
        imports: ['config', 'recording', 'node/status', 'launcher', 'verify'],
      },
      'admin-client': {
        holds: 'finds a running cluster, and asks its nodes',
        imports: [
          'process',
          'config',
          'recording',
          'backup',
          'node/http',
          'node/admin',
          'node/members',
          'node/shards',
          'node/status',
          'launcher',
          'overview',
        ],
      },
      workloads: {
        holds: 'load on a real cluster',
        imports: ['process', 'node/gateway', 'client', 'verify'],
      },
      'quorum-advisor': {
        holds: 'measures which quorums suit a keyspace',
        imports: ['process', 'config', 'client', 'launcher', 'verify', 'workloads'],
      },
      scenarios: {
        holds: 'fault scenarios',
        imports: [
          'process',
          'config',
          'recording',
          'node/logging',
          'node/admin',
          'node/shards',
          'launcher',
          'verify',
          'overview',
          'admin-client',
          'workloads',
        ],
      },
      lab: { holds: '`cluster lab`: lessons and their model checking', imports: ['process'] },
      cli: {
        holds: 'the CLI: help, output, exit codes',
        imports: ['process', 'config', 'recording', 'backup', 'node', 'launcher', 'overview', 'admin-client'],
      },
      'cli/commands': {
        holds: 'one file per command',
        imports: [
          'process',
          'config',
          'recording',
          'backup',
          'node',
          'client',
          'launcher',
          'verify',
          'overview',
          'admin-client',
          'trials',
          'export',
          'app/model/salvage.ts',
          'lab',
          'cli',
        ],
      },
    },
  },
}

/** Single folders that keep to a contract, wherever their house stands. */
const cells: Readonly<Record<string, readonly string[]>> = {
  'runtime/src/kernel': [
    'runtime/src/actor.ts',
    'runtime/src/address.ts',
    'runtime/src/delays.ts',
    'runtime/src/cluster-version.ts',
    'runtime/src/churn-map.ts',
    'runtime/src/encoded-size.ts',
    'runtime/src/state-files/state-files.ts',
    'runtime/src/storage/storage.ts',
  ],
}

const table = 'The table is in test/conformance/layers.ts.'

/** All paths that the table names. */
export function named(): readonly string[] {
  return [
    ...Object.values(packages).flatMap(({ code, except = code }) => [code, except]),
    ...outside,
    ...Object.entries(cells).flatMap(([folder, imports]) => [folder, ...imports.filter(isPath)]),
    ...Object.entries(houses).flatMap(([house, { floors }]) =>
      Object.entries(floors).flatMap(([folder, { imports }]) =>
        [folder, ...imports].map(path => join(house, path)),
      ),
    ),
  ]
}

function isPath(name: string): boolean {
  return !name.startsWith('@')
}

/** The configuration of the linter: one line for each folder. Of several that fit a file, the last one counts. */
export function linterRules(): string {
  const overrides = [
    ...Object.entries(packages).map(([name, { imports, except }]) => {
      const files = [`${name}/**`, ...(except === undefined ? [] : [`!${except}`])]
      const names = imports.map(other => `@synod/${other}`).join(' and ') || 'none'
      // Tests may share their fixtures.
      const closed = [...strangersTo(name), '!**/*.fixture.ts']
      return rule(files, closed, `Of the other packages, ${name} may import ${names}. ${table}`)
    }),
    ...Object.entries(houses).flatMap(([house, { closed: own, floors }]) => {
      const closed = [...strangersTo(house.split('/')[0] ?? ''), ...own]
      return [
        rule([`${house}/**`, ...tests], closed, `This folder has no floor yet. ${table}`),
        ...byDepth(Object.entries(floors)).flatMap(([folder, { imports, includesSubfolders }]) => {
          const paths = imports.map(path => join(house, path))
          const own = floor(join(house, folder), closed, paths)
          return includesSubfolders ? [own, subfolderRule(join(house, folder), closed, paths)] : [own]
        }),
      ]
    }),
    ...Object.entries(cells).map(([folder, imports]) => floor(folder, ['**', '!./**'], imports)),
  ]
  return `{ "overrides": [\n${overrides.map(one => JSON.stringify(one)).join(',\n')}\n] }\n`
}

/** The packages that this one may not import, and the files of those that it may import by name only. */
function strangersTo(name: string): string[] {
  const others = [...Object.keys(packages), ...outside].filter(other => other !== name)
  return others.flatMap(other => [
    ...(packages[name]?.imports.includes(other) ? [] : [`@synod/${other}`, `@synod/${other}/**`]),
    `**/${packages[other]?.code ?? other}/**`,
  ])
}

/** A folder comes before those inside it, so that their own rules count. */
function byDepth<Entry extends readonly [folder: string, ...unknown[]]>(entries: readonly Entry[]): Entry[] {
  const depth = ([folder]: Entry) => folder.split('/').length
  return entries.toSorted((one, other) => depth(one) - depth(other))
}

const tests = ['!**/*.test.ts', '!**/*.test.tsx', '!**/*.fixture.ts']

function floor(folder: string, closed: readonly string[], imports: readonly string[]) {
  const open = imports.map(path => `!${isPath(path) ? patternFrom(folder, path) : path}`)
  const names = imports.length === 0 ? 'no other folder' : imports.join(', ')
  return rule([`${folder}/**`, ...tests], [...closed, ...open], `${folder} may import ${names}. ${table}`)
}

function subfolderRule(folder: string, closed: readonly string[], imports: readonly string[]) {
  const open = imports.map(path => `!../${patternFrom(folder, path)}`)
  const group = [...closed, '!../*.ts', '!../*/*.ts', '../../**', ...open]
  return rule([`${folder}/*/*.ts`, ...tests], group, `${folder} may import ${imports.join(', ')}. ${table}`)
}

/** Of a folder around it, only the files: the folders beside it have floors of their own. */
function patternFrom(folder: string, path: string): string {
  const way = relative(folder, path)
  if (way.endsWith('.ts')) return way
  return `${way}/${folder.startsWith(`${path}/`) ? '*.ts' : '**'}`
}

function rule(includes: readonly string[], group: readonly string[], message: string) {
  const options = { patterns: [{ group, message }] }
  return { includes, linter: { rules: { style: { noRestrictedImports: { level: 'error', options } } } } }
}

/** imports.md, with the tables as they are now. */
export function importTables(text: string): string {
  return Object.entries(houses).reduce((written, [house, { floors }]) => {
    const rows = Object.entries(floors).map(([folder, { holds, imports }]) => [
      `\`${folder}/\``,
      holds,
      imports.map(path => `\`${path}\``).join(' ') || 'none of these',
    ])
    const all = [['Folder', 'Contents', 'May import'], ...rows]
    const widths = [0, 1, 2].map(at => Math.max(...all.map(row => row[at]?.length ?? 0)))
    const line = (row: readonly string[]) =>
      `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`
    const [head = [], ...body] = all
    const lines = [line(head), line(widths.map(width => '-'.repeat(width))), ...body.map(line)]
    const mark = `<!-- floors of ${house} -->`
    const [before = '', , after] = written.split(mark)
    if (after === undefined) throw new Error(`imports.md lacks two marks ${mark}`)
    return [before, `\n\n${lines.join('\n')}\n\n`, after].join(mark)
  }, text)
}

if (import.meta.main) {
  writeFileSync(join(import.meta.dirname, 'biome.layers.json'), linterRules())
  const page = join(import.meta.dirname, 'imports.md')
  writeFileSync(page, importTables(readFileSync(page, 'utf8')))
}
