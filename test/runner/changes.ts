/** Finds the changed files of a clone, and the stages of the full suite that each file concerns. */
import { spawnSync } from 'node:child_process'
import { matchesGlob } from 'node:path'
import { filesOf, partsOf, type VitestStage } from './selection.ts'

type Rule = readonly [stages: readonly (VitestStage | 'simulation' | 'browser')[], ...patterns: string[]]

/** A file selects the stages of every rule that matches it. The runner and the lockfile deliberately have no rule. */
const rules: readonly Rule[] = [
  [['unit', 'simulation', 'chaos'], '{actors,runtime}/src/**'],
  [
    ['unit', 'processes'],
    '{cluster,library,cli}/src/**',
    'dashboard/{server,shared}/**',
    '{bench,deploy}/**',
  ],
  [['unit', 'contract'], 'library/src/**', 'cluster/src/client/**', 'test/contract/{cases,runs}/**'],
  [['unit', 'browser'], 'dashboard/{web,shared}/**', 'test/e2e/*.test.ts', 'test/e2e/auction/**'],
  // The simulations use these checkers.
  [['simulation'], 'cli/src/verify/**'],
  [['chaos'], 'cli/src/{scenarios,workloads}/**'],
  // Membership, backup and restore.
  [
    ['operators'],
    'runtime/src/{membership,node}/**',
    'actors/src/{replica,sharding}/**',
    'actors/src/**/*recovery*',
    'cluster/src/backup/**',
    'cli/src/admin-client/**',
    'cluster/src/node/*',
    'cluster/src/node/{members,shards,keyspaces,tokens}/**',
    'cli/src/commands/{backup,drain,join,node,replace}*',
  ],
  // File formats, messages and exports. A new stored or transmitted name also changes the inventory in `test/formats`.
  [
    ['unit', 'releases'],
    'runtime/src/*',
    'runtime/src/{storage,state-files,mesh}/**',
    '{runtime,actors,cluster,library,cli}/src/**/{index,edge,protocol,*messages}.ts',
    '{runtime,actors,cluster,library,cli}/src/**/upgrade/**',
    'cluster/src/{backup,node/cluster-version}/**',
    'cli/src/export/**',
    'library/src/{data/calls,runs}/**',
    'library/src/data/**/model/**',
    '{runtime,actors,cluster,library,cli}/package.json',
    'test/formats/**',
    'test/releases/folders/**',
  ],
  [['unit', 'packages'], 'package.json', '*/package.json', 'cli/packages/**'],
  // Tests run the code of the guides and the examples.
  [['unit', 'processes'], 'README.md', 'docs/**', '*/examples/**'],
  [
    ['packages'],
    'README.md',
    'docs/tutorial/**',
    'docs/how-to/{testing,connect,monitoring}.md',
    'library/examples/**',
  ],
  [
    ['browser'],
    'library/src/{browser,live}/**',
    'library/examples/auction/**',
    'docs/tutorial/live-application.md',
  ],
  [['unit', 'simulation'], 'test/simulation/**'],
]

/** Documents for contributors. Unit tests check their links and rule IDs. */
const contributorDocuments: readonly string[] = [
  '**/SPEC.md',
  '{ARCHITECTURE,CHANGELOG,CONTRIBUTING,SECURITY}.md',
  'test/**/*.md',
]

/** The tests of any stage may import these files, or run a build that they produce. */
const sharedFiles: readonly string[] = [
  '{cluster,library,cli}/src/**/*.fixture.ts',
  'cli/packages/{compile,embedded-worker,private-modules}.ts',
]

const stageOfTestFile: ReadonlyMap<string, string> = new Map(
  (Object.keys(filesOf('all')) as VitestStage[]).flatMap(stage =>
    partsOf('all', stage).flatMap(({ name, files }) => files.map(file => [file, name] as const)),
  ),
)

/** Returns undefined for an unknown path, which may concern any stage. */
export function stagesConcerning(file: string): readonly string[] | undefined {
  const matches = (pattern: string): boolean => matchesGlob(file, pattern)
  const ownStage = stageOfTestFile.get(file)
  if (ownStage !== undefined) return [ownStage]
  if (contributorDocuments.some(matches)) return ['unit']
  if (sharedFiles.some(matches)) return undefined
  const stages = rules.flatMap(([stages, ...patterns]) => (patterns.some(matches) ? stages : []))
  return stages.length === 0 ? undefined : [...new Set(stages)]
}

export interface Changes {
  readonly base: string
  readonly files: readonly string[]
}

/** Compares the working tree with the commit at which it left `base`. Throws if Git cannot find that commit. */
export function changedFiles(clone: string, base: string = defaultBase(clone)): Changes {
  const git = (...args: string[]): string => {
    const { status, stdout, stderr, error } = spawnSync('git', args, { cwd: clone, encoding: 'utf8' })
    if (status === 0) return stdout
    const cause = error?.message ?? (stderr.trim() || 'no common commit; try: git fetch --unshallow')
    throw new Error(`cannot find the changes since ${base}: ${cause}`)
  }
  const mergeBase = git('merge-base', '--end-of-options', base, 'HEAD').trim()
  const tracked = git('diff', '--name-only', '--no-renames', '-z', mergeBase, '--')
  const untracked = git('ls-files', '--others', '--exclude-standard', '-z')
  return { base, files: `${tracked}${untracked}`.split('\0').filter(file => file !== '') }
}

/** The remote's branch comes first, so that commits on the local main branch count as changes. */
function defaultBase(clone: string): string {
  const { status } = spawnSync('git', ['rev-parse', '--verify', '--quiet', 'origin/HEAD'], { cwd: clone })
  return status === 0 ? 'origin/HEAD' : 'main'
}
