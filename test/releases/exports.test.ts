/** What programs import, with its types. What they call and type otherwise: programs.fixture.ts. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { changedExports } from './exports.ts'
import { sourcesOf } from './released.ts'

const gate = 'the gate of all servers (docs/explanation/security-model.md)'
const settling = 'tells for what the node waits'
const leaked = 'was for the library itself'
const trouble = 'a verdict may be one more: there is no room'
const backups = 'the health status can report failing backups'
const leaves = 'a step of a search may be one more: a node leaves for good'
const life = 'a frame tells more of the life in which it was sent'
const storage = 'takes an instance of the class `MemoryStorage`, which also has state files'
const rows = 'takes an instance of the class `TestRows`, which also has state files'

/** What was changed on purpose, and why. Nothing else may change or go. */
const changedSinceF3f364cc: Readonly<Record<string, string>> = {
  '@synod/cluster/edge Door': gate,
  '@synod/cluster/edge door': gate,
  '@synod/cluster/edge guardedServer': gate,
  '@synod/cluster/edge ClusterObserver': trouble,
  '@synod/cluster/overview overviewAt': trouble,
  '@synod/cluster/overview steady': trouble,
  '@synod/cluster/overview troubles': trouble,
  '@synod/cluster/overview verdictOf': trouble,
  '@synod/cluster/stories stories': 'nodes may join in a story',
  '@synod/cluster/stories told': trouble,
  '@synod/runtime/host Standing': settling,
  '@synod/runtime/host settle': settling,
  '@synod/runtime/simulation Simulation': life,
  '@synod/runtime/simulation Broken': leaves,
  '@synod/runtime/simulation SearchReport': leaves,
  '@synod/runtime/simulation search': leaves,
  '@synod/runtime/simulation Seen': leaves,
  '@synod/runtime/simulation SearchModel': storage,
  '@synod/runtime/simulation story': 'a step also has what its actor noted',
  // As it was, but the compiler cannot tell. The examples of the release use it.
  '@synod/actors replicated': 'depends on the methods of an object',
  // The setter `added`.
  '@synod/cluster/app Counter': leaked,
  '@synod/cluster/app counter': leaked,
}

const isolation = 'the state of the lab database has the level `repeatable read`'
const recording = 'takes an instance of the class `Recording`, which has more methods'

/** Unions that gained a member, and parameters of a class that did. Programs cannot implement a class with private fields. */
const widened: Readonly<Record<string, string>> = {
  '@synod/runtime/testing startActor': rows,
  '@synod/actors session': 'a call has a phase for follower reads',
  '@synod/cluster/edge door': 'there is an audience for metrics',
  '@synod/cluster/edge guardedServer': 'takes an instance of the class `Access`, which has more methods',
  '@synod/cluster/recording assemble': recording,
  '@synod/cluster/recording criticalPathOf': recording,
  '@synod/cluster/recording rootsOf': recording,
  '@synod/cluster/recording spansOf': recording,
  '@synod/cluster/recording storyOf': recording,
  '@synod/actors shardMachine': 'an idempotency key can be rejected at capacity',
  '@synod/actors shardOf': 'an idempotency key can be rejected at capacity',
  '@synod/cluster/edge BadInput': 'there is a problem type for an expired result',
  '@synod/cluster/edge ClusterObserver': backups,
  '@synod/cluster/overview overviewAt': backups,
  '@synod/cluster/overview steady': backups,
  '@synod/cluster/overview troubles': backups,
  '@synod/cluster/overview verdictOf': backups,
}

/** Messages that are exported so that programs need not spell them. */
const reworded: Readonly<Record<string, string>> = {
  '@synod/cluster/recording missingPart': 'says that the cause of the wait is unknown',
}

/** Actor types whose internal state has changed. They are started and addressed as before. */
const rebuilt: Readonly<Record<string, string>> = {
  '@synod/actors acceptor': 'old values of a long log are only on disk',
  '@synod/actors replica': 'has a state file instead of segments',
}

const changedSince: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  f3f364cc: { ...changedSinceF3f364cc, ...widened, ...reworded, ...rebuilt },
  d7cd9f5c: {
    // Unchanged, but the compiler cannot compare it.
    '@synod/actors replicated': 'depends on the methods of an object',
    '@synod/actors/lab readCommitted': isolation,
    '@synod/actors/lab readUncommitted': isolation,
    '@synod/actors/lab serializable': isolation,
    '@synod/actors/lab snapshot': isolation,
    '@synod/runtime/search armedTimers': storage,
    '@synod/runtime/search settle': storage,
    '@synod/runtime/search story': storage,
    '@synod/runtime/simulation armedTimers': storage,
    '@synod/runtime/simulation settle': storage,
    '@synod/runtime/simulation story': storage,
    '@synod/runtime/simulation startActor': rows,
    ...rebuilt,
    ...widened,
    ...reworded,
  },
}
const releases = Object.entries(changedSince)

test.each(releases)(
  'everything that %s exports is still there, with types that fit',
  async (commit, changed) => {
    const source = await sourcesOf(commit)
    const folder = mkdtempSync(join(tmpdir(), 'synod-exports-'))
    const changes = await changedExports(source, folder)
    const unknown = Object.entries(changes).filter(([name]) => changed[name] === undefined)
    expect(Object.fromEntries(unknown)).toEqual({})
    expect(Object.keys(changed).filter(name => changes[name] === undefined)).toEqual([])
    for (const used of [source, folder]) rmSync(used, { recursive: true })
  },
)
