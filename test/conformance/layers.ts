/**
 * Which folder may import which: one table for the linter and for imports.md. `node test/conformance/layers.ts`
 * writes both anew after a change (`biome.layers.json`, and the tables between the marks).
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

interface Layer {
  readonly holds: string
  /**
   * Folders, with all inside them, and files. Those inside the folder itself need no mention. A folder of another package
   * starts with that package's name.
   */
  readonly imports: readonly string[]
  /** Further folders of this layer. They may import one another. */
  readonly parts?: readonly string[]
  /** Replaces the list in imports.md. */
  readonly summary?: string
}

interface SourceTree {
  /** What every layer may import. */
  readonly shared?: readonly string[]
  /** What no layer may import unless it names it, as patterns of the linter. */
  readonly closed: readonly string[]
  /** The packages of which a layer may import only the folders that it names. */
  readonly closedPackages?: readonly string[]
  /** From the bottom up: a layer imports only those before it. A folder without a layer imports no other. */
  readonly layers: Readonly<Record<string, Layer>>
}

/** Package → its code, and the packages that it may import, by what they export. */
const packages: Readonly<
  Record<string, { readonly code: string; readonly imports: readonly string[]; readonly except?: string }>
> = {
  runtime: { code: 'runtime/src', imports: [] },
  actors: { code: 'actors/src', imports: ['runtime'] },
  cluster: { code: 'cluster/src', imports: ['actors', 'runtime'] },
  library: { code: 'library/src', imports: ['cluster', 'actors', 'runtime'] },
  // The installed package contains the dashboard's pages.
  cli: {
    code: 'cli/src',
    imports: ['library', 'cluster', 'actors', 'runtime'],
    except: 'cli/packages/synod-cli.ts',
  },
  dashboard: { code: 'dashboard', imports: ['cli', 'cluster'] },
}
/** They measure and test the other packages, which never import them. */
const outside = ['bench', 'test']

function ofCluster(...folders: readonly string[]): string[] {
  return folders.map(folder => `@synod/cluster/${folder}`)
}

/** The folders of the library above its data model, from the bottom up. Each may import all that precede it. */
const library: Readonly<Record<string, string>> = {
  upgrade: 'readers of what earlier releases have stored',
  'data/budget': 'memory and disk budgets',
  'data/store': 'reads and commits through a session',
  'data/replica': 'the local replica of a group: applied changes, clock and indexes',
  'data/groups': 'access to a group, local or remote',
  'data/calls': 'method calls, and the admission and tracing of all calls',
  'data/queries': '`read`, `list`, `find`, `aggregate` and `entries`',
  'data/watch': 'subscriptions',
  'data/snapshots': 'functions whose reads form one snapshot',
  'data/search': 'the search indexes in the memory of a process',
  'data/transactions': 'transactions over actors',
  'data/idempotency': 'retention of idempotency keys and results',
  'data/timers': 'the timer scheduler and messages',
  'data/collections': 'garbage collection of entries',
  'data/files': 'uploads and downloads',
  'runs/queues': 'admission of queued steps',
  'runs/worker': 'the engine of all runs, and its workers',
  'runs/workflows': 'the planner that replays a workflow',
  'runs/worker-directory': 'the list of workers, and the work that has none',
  'runs/jobs': 'handles of runs, schedules, and commands for queues',
  'data/feeds': 'delivery of the changes of a type to another system',
  'data/erasure': 'erasure of a tenant',
  'data/migration': 'checks and migrations of all stored data',
  'data/inspection': 'reads without definitions, calls by name, and losses of raw writes',
  application: 'the API, and the wiring of the layers',
  live: 'queries and mutations for browsers',
  'hosts/join': 'a member',
  'hosts/connect': 'a client',
  'hosts/simulation': '`simulate`',
  'better-auth': '`synod/better-auth`',
}
const belowLibrary = ofCluster('process', 'config', 'recording', 'backup', 'node', 'client')

/** The files of `upgrade/` that the data model itself needs. */
const upgradesOfModel = [
  'upgrade/adapter-indexes.ts',
  'upgrade/flat-journal.ts',
  'upgrade/journals.ts',
  'upgrade/queue-leases.ts',
  'upgrade/recorded-defaults.ts',
  'upgrade/retention.ts',
  'upgrade/step-list.ts',
  'upgrade/workflow-state.ts',
]

function libraryLayers(): Record<string, Layer> {
  const lowest: Record<string, Layer> = {
    browser: { holds: '`synod/browser` and `synod/react`', imports: [] },
    'data/model': {
      holds: 'the data model, with `runs/journal/` and the `model/` folder of each feature; no I/O',
      imports: [...belowLibrary, 'browser', ...upgradesOfModel],
      parts: [
        'runs/journal',
        ...['collections', 'erasure', 'feeds', 'files', 'idempotency', 'search', 'timers'].map(
          name => `data/${name}/model`,
        ),
        ...['jobs', 'queues', 'workflows'].map(name => `runs/${name}/model`),
      ],
      summary: '`browser`, some files of `upgrade`, and all of `@synod/cluster` except its launcher',
    },
  }
  const folders = Object.keys(library)
  const others = Object.entries(library).map(([folder, holds], at) => [
    folder,
    {
      holds,
      imports: [...belowLibrary, ...Object.keys(lowest), ...folders.slice(0, at)],
      summary: 'the same, and the folders listed before it',
    },
  ])
  return { ...lowest, ...Object.fromEntries(others) }
}

export const trees: Readonly<Record<string, SourceTree>> = {
  'actors/src': {
    closed: ['**', '!./**', '!@synod/runtime/protocol'],
    layers: {
      replicated: { holds: 'the contract between logs, replicas and state machines', imports: [] },
      concurrency: { holds: 'locks and escrow', imports: ['upgrade/predicate-locks.ts'] },
      upgrade: {
        holds: 'the data and the log entries of earlier releases',
        imports: [
          'replicated',
          'concurrency',
          'replica/state-pointer.ts',
          'sharding/shard-map.ts',
          'transactions/operations.ts',
          'transactions/rows.ts',
        ],
      },
      paxos: { holds: 'a log', imports: ['replicated'] },
      vr: { holds: 'a second log', imports: ['replicated'] },
      replica: {
        holds: 'the applied state, the same for every log',
        imports: ['replicated', 'upgrade'],
      },
      relay: { holds: 'relaying around a broken link', imports: ['replicated'] },
      sharding: { holds: 'which group has which keys', imports: ['replicated', 'big-integer.ts'] },
      transactions: {
        holds: 'the state machine of a shard',
        imports: ['replicated', 'concurrency', 'upgrade', 'sharding', 'big-integer.ts'],
      },
      'transactions/leader': {
        holds: 'what only the leader of a shard does',
        imports: [
          'transactions',
          'replicated',
          'concurrency',
          'sharding',
          'retransmission-timer.ts',
          'upgrade/day-long-keys.ts',
        ],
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
    shared: ['text'],
    layers: {
      text: { holds: 'formatting of durations, sizes and lists', imports: [] },
      process: {
        holds: 'errors, durable files, ports and memory',
        imports: [],
      },
      config: {
        holds: 'the settings of a cluster and of a node, and what nodes must agree on',
        imports: ['process'],
      },
      'upgrade/recording': { holds: 'reads the notes of old event logs', imports: [] },
      'recording/event-log': {
        holds: 'the event log: events, faults and per-second statistics',
        imports: ['upgrade/recording'],
      },
      recording: {
        holds: 'from records to traces; pure',
        imports: ['upgrade/recording', 'recording/event-log'],
      },
      'upgrade/backup': {
        holds: 'reads old backups and bucket prefixes',
        imports: [
          'process',
          'backup/catalog.ts',
          'backup/format.ts',
          'backup/head/decision.ts',
          'backup/scheduled/retention.ts',
        ],
      },
      backup: { holds: 'backup and restore', imports: ['process', 'config', 'upgrade/backup'] },
      'node/metrics': { holds: 'Prometheus metrics', imports: ['process'] },
      'node/logging': { holds: 'the log and the latest events', imports: ['node/metrics'] },
      'node/status': {
        holds: 'node status and readiness',
        imports: ['config', 'recording', 'backup', 'node/metrics', 'node/logging'],
      },
      'node/gossip': { holds: 'polls the reports of peers', imports: [] },
      'node/cluster-version': {
        holds: 'the cluster version and the cluster ID',
        imports: ['process', 'config', 'node/status', 'node/gossip'],
      },
      'node/purge': {
        holds: 'removes erased data from the data folder',
        imports: ['config', 'node/logging', 'node/gossip'],
      },
      'node/capacity': {
        holds: 'memory and disk capacity',
        imports: ['process', 'node/metrics', 'node/logging', 'node/gossip'],
      },
      'node/backpressure': { holds: 'how much memory clients may use', imports: ['node/metrics'] },
      'node/gateway': {
        holds: 'what every request has: number, trace, body, checked input, problem details',
        imports: ['config', 'node/metrics', 'node/capacity', 'node/backpressure'],
      },
      'node/http': {
        holds: 'the HTTP server and access control',
        imports: ['process', 'config', 'node/metrics', 'node/logging', 'node/gateway'],
      },
      'node/forwarder': {
        holds: 'one address for several servers',
        imports: ['node/gateway', 'node/http'],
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
          'node/gossip',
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
          'node/metrics',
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
          'node/metrics',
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
      'upgrade/node': {
        holds: 'opens older data folders',
        imports: ['process', 'config', 'node/logging', 'node/status', 'node/capacity'],
      },
      node: {
        holds: 'one node process; `host.ts` puts it together',
        imports: ['process', 'config', 'backup', 'upgrade/node'],
      },
      client: { holds: '`@synod/cluster/client`: `connect(urls)`', imports: ['config', 'node/socket'] },
      launcher: {
        holds: 'the parent of the processes of a local cluster; causes their faults',
        imports: [
          'process',
          'config',
          'backup',
          'node/logging',
          'node/gateway',
          'node/http',
          'node/admin',
          'node/forwarder',
          'node/status',
        ],
      },
    },
  },
  'library/src': {
    closed: ['../**'],
    closedPackages: ['@synod/cluster'],
    shared: ofCluster('text'),
    layers: libraryLayers(),
  },
  'cli/src': {
    closed: ['../**'],
    closedPackages: ['@synod/cluster', '@synod/library'],
    shared: ofCluster('text'),
    layers: {
      playwright: {
        holds: '`synod/playwright`: a local cluster for each test',
        imports: ['cli-program.ts', ...ofCluster('launcher')],
      },
      'verify/checkers': { holds: 'linearizability and serializability checkers', imports: [] },
      verify: { holds: 'consistency checks', imports: ofCluster('process', 'backup', 'node/status') },
      import: {
        holds: 'import of exports, NDJSON and CSV',
        imports: [...belowLibrary, '@synod/library', 'verify'],
      },
      export: {
        holds: 'export as NDJSON and SQLite',
        imports: [...ofCluster('process', 'config', 'backup'), '@synod/library', 'import/checkpoint.ts'],
      },
      overview: {
        holds: 'cluster overview and health status',
        imports: [...ofCluster('config', 'recording', 'node/status', 'launcher'), 'verify'],
      },
      'admin-client': {
        holds: 'finds a running cluster, and queries its nodes',
        imports: [
          ...ofCluster('process', 'config', 'recording', 'backup', 'launcher'),
          ...ofCluster('node/http', 'node/routes/actor-messages.ts', 'node/admin'),
          ...ofCluster('node/members', 'node/shards', 'node/status'),
          'overview',
        ],
      },
      workloads: {
        holds: 'load on a real cluster',
        imports: [...ofCluster('process', 'node/gateway', 'client'), 'verify'],
      },
      'quorum-advisor': {
        holds: 'measures which quorums suit a keyspace',
        imports: [...ofCluster('process', 'config', 'client', 'launcher'), 'verify', 'workloads'],
      },
      scenarios: {
        holds: 'fault scenarios',
        imports: [
          ...ofCluster('process', 'config', 'recording', 'launcher'),
          ...ofCluster('node/logging', 'node/admin', 'node/shards'),
          'verify',
          'overview',
          'admin-client',
          'workloads',
        ],
      },
      lab: { holds: '`cluster lab`: lessons and their model checking', imports: ofCluster('process') },
      program: {
        holds: 'what all commands share: help, output, exit codes. With `format/` and `commands/`',
        imports: [
          ...belowLibrary,
          ...ofCluster('launcher', 'upgrade/node'),
          '@synod/library',
          'verify',
          'import',
          'export',
          'overview',
          'admin-client',
          'workloads',
          'quorum-advisor',
          'scenarios',
          'lab',
        ],
        parts: ['format', 'commands'],
      },
    },
  },
}

/** Single folders that keep to a contract, wherever their tree stands. */
const isolatedFolders: Readonly<Record<string, readonly string[]>> = {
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
    ...Object.entries(isolatedFolders).flatMap(([folder, imports]) => [folder, ...imports.filter(isPath)]),
    ...Object.entries(trees).flatMap(([tree, { layers }]) =>
      Object.entries(layers).flatMap(([folder, { imports, parts = [] }]) =>
        [folder, ...parts, ...imports].map(path =>
          isPath(path) ? join(tree, path) : path.replace(/^@synod\/(\w+)/, '$1/src'),
        ),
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
      const names = imports.map(other => `@synod/${other}`).join(', ') || 'none'
      // Tests may share their fixtures.
      const closed = [...forbiddenFor(name), '!**/*.fixture.ts']
      return rule(files, closed, `Of the other packages, ${name} may import ${names}. ${table}`)
    }),
    ...Object.entries(trees).flatMap(([tree, { closed: own, closedPackages = [], shared = [], layers }]) => {
      const closed = [...forbiddenFor(tree.split('/')[0] ?? ''), ...own]
      const folders = foldersOf(tree)
      return [
        rule([`${tree}/**`, ...tests], closed, `This folder has no layer yet. ${table}`),
        ...folders.flatMap(folder => {
          const layer = layerOf(folder, layers)
          if (layer === undefined) return []
          const foldersIn = (name: string) => folders.filter(other => layerOf(other, layers) === name)
          const paths = [...shared, ...(layers[layer]?.imports ?? [])].flatMap(path =>
            folder.startsWith(`${path}/`) ? foldersIn(path) : [path, ...(layers[path]?.parts ?? [])],
          )
          const siblings = foldersIn(layer).filter(other => !other.startsWith(`${folder}/`))
          const allowed = [...paths, ...siblings].filter(path => path !== folder)
          return [
            folderRule(
              join(tree, folder),
              [...closed, ...closedPackages.flatMap(name => [name, `${name}/**`])],
              allowed.map(path => (isPath(path) ? join(tree, path) : path)),
            ),
          ]
        }),
      ]
    }),
    ...Object.entries(isolatedFolders).map(([folder, imports]) =>
      folderRule(folder, ['**', '!./**'], imports),
    ),
  ]
  return `{ "overrides": [\n${overrides.map(one => JSON.stringify(one)).join(',\n')}\n] }\n`
}

/** The packages that this one may not import, and the files of those that it may import by name only. */
function forbiddenFor(name: string): string[] {
  const others = [...Object.keys(packages), ...outside].filter(other => other !== name)
  return others.flatMap(other => [
    ...(packages[name]?.imports.includes(other) ? [] : [`@synod/${other}`, `@synod/${other}/**`]),
    `**/${packages[other]?.code ?? other}/**`,
  ])
}

/** The folders that have source files. Each precedes its subfolders, whose rules must override its own. */
export function foldersOf(tree: string): string[] {
  const files = globSync('*/**/*.ts', { cwd: join(import.meta.dirname, '../..', tree) })
  return [...new Set(files.filter(file => !/\.(test|fixture)\.ts$/.test(file)).map(dirname))].sort()
}

/** A subfolder without an entry belongs to the layer of its parent. */
export function layerOf(folder: string, layers: SourceTree['layers']): string | undefined {
  const containing = (path: string) =>
    Object.keys(layers).find(name => name === path || layers[name]?.parts?.includes(path))
  return containing(folder) ?? containing(dirname(folder))
}

const tests = ['!**/*.test.ts', '!**/*.test.tsx', '!**/*.fixture.ts']

function folderRule(folder: string, closed: readonly string[], imports: readonly string[]) {
  const open = imports.flatMap(path =>
    isPath(path) ? `!${patternFrom(folder, path)}` : [`!${path}`, `!${path}/**`],
  )
  const names = imports.length === 0 ? 'no other folder' : imports.join(', ')
  const message = `${folder} may import ${names}. ${table}`
  return rule([`${folder}/**`, ...tests], [...closed, ...open], message)
}

/** Of a folder around it, only the files: the folders beside it have layers of their own. */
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
  return Object.entries(trees).reduce((written, [tree, { layers }]) => {
    const rows = Object.entries(layers).map(([folder, { holds, imports, summary }]) => [
      `\`${folder}/\``,
      holds,
      summary ??
        (imports.map(path => `\`${path.replace(/^@synod\/(\w+)/, '$1/src')}\``).join(' ') || 'none of these'),
    ])
    const all = [['Folder', 'Contents', 'May import'], ...rows]
    const widths = [0, 1, 2].map(at => Math.max(...all.map(row => row[at]?.length ?? 0)))
    const line = (row: readonly string[]) =>
      `| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`
    const [head = [], ...body] = all
    const lines = [line(head), line(widths.map(width => '-'.repeat(width))), ...body.map(line)]
    const mark = `<!-- layers of ${tree} -->`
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
