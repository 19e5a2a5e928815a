/** Replicas compare digests, so each difference of `apply` must end at exactly the cluster version at which it was released. */
import { newestClusterVersion, toText } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { clusterVersionOf } from '../replicated/machine-host.ts'
import type { Execute } from '../transactions/commands.ts'
import { tightRetentionMs } from '../transactions/dedup/capacity.ts'
import { limits } from '../transactions/limits.ts'
import { get, numbered, oneShard, put } from '../transactions/one-shard.fixture.ts'
import type { Operation } from '../transactions/operations.ts'
import { type RecordRow, rowKey } from '../transactions/rows.ts'

const attempt = { tx: 's:1', attempt: 1, firstIncomplete: 0 } as const
const retainMs = 10 * tightRetentionMs

function execute(...operations: Operation[]): Execute {
  return { type: 'execute', ...attempt, epoch: 1, retainMs, operations: numbered(operations) }
}

/** The record after a command of this cluster version. */
function recordAfter(
  command: Parameters<ReturnType<typeof oneShard>['apply']>[0],
  version: number,
  usedBytes = 0,
) {
  const shard = oneShard({}, [[rowKey.answers, usedBytes]])
  shard.apply(command, version)
  return shard.store.get('r/s:1') as RecordRow | undefined
}

/** Whether a check of the tree holds for a text row. A raw write can store one at any cluster version. */
function equalsTree(keyspace: string, version: number): boolean {
  const value = { $text: toText({ by: 'ann', at: new Date(0) }) }
  const state = { at: { $date: '1970-01-01T00:00:00.000Z' }, by: 'ann' }
  const equals = { state, form: Number.MAX_SAFE_INTEGER, taggedForm: 1 }
  const shard = oneShard({}, [[`v/${keyspace}/a`, { value, version: 1 }]])
  shard.apply(execute({ op: 'check', keyspace, key: 'a', equals }), version)
  return (shard.store.get('r/s:1') as RecordRow).outcome?.status === 'committed'
}

const refused = { reason: 'invalid', operation: 0, detail: '' } as const

test.each<[behaviour: string, firstVersion: number, holds: (version: number) => boolean]>([
  ['a record uses capacity', 1, version => recordAfter(execute(put('a', 1)), version)?.bytes !== undefined],
  [
    'a record has the position of its key',
    2,
    version => recordAfter(execute(put('a', 1)), version)?.at !== undefined,
  ],
  [
    'a refusal needs the current epoch',
    2,
    version => recordAfter({ type: 'refuse', ...attempt, epoch: 9, refused }, version) === undefined,
  ],
  [
    'records may use more than 1 GiB',
    3,
    version => version > 0 && recordAfter(execute(put('a', 1)), version, 2 ** 30) !== undefined,
  ],
  [
    'a closed attempt has the retention of its request',
    3,
    version =>
      recordAfter({ type: 'abort', attempts: [{ ...attempt, retainMs }] }, version)?.retainUntilMs !==
      undefined,
  ],
  [
    'records may use more than 20 GiB',
    8,
    version => version > 0 && recordAfter(execute(put('a', 1)), version, 20 * 2 ** 30) !== undefined,
  ],
  [
    'a large result expires before its record',
    3,
    version => {
      const shard = oneShard({}, [
        [rowKey.answers, limits.answerBytes / 2],
        ['v/kv/a', { value: 'x'.repeat(8_000), version: 1 }],
      ])
      shard.apply(execute(get('a')))
      shard.clock.timeMs += tightRetentionMs
      const none = { finished: [], records: [], tombstones: [], sessions: [] }
      shard.apply({ type: 'forget', ...none, results: ['s:1'] }, version)
      return (shard.store.get('r/s:1') as RecordRow).outcome?.status === 'expired'
    },
  ],
  [
    'a record has the sources of its results',
    5,
    version => recordAfter(execute(get('a')), version)?.sources !== undefined,
  ],
  [
    'an erasure is recorded',
    5,
    version => {
      const shard = oneShard()
      shard.apply(execute({ op: 'delete', keyspace: 'kv', key: 'a', erases: 1 }), version)
      return shard.store.has(rowKey.erasures)
    },
  ],
  ['a text row equals its tree', 9, version => equalsTree('app', version)],
])('[RM10] %s from cluster version %i on', (_, firstVersion, holds) => {
  const all = Array.from({ length: newestClusterVersion + 1 }, (_, version) => version)
  expect(all.filter(holds)).toEqual(all.slice(firstVersion))
})

test('[TX84] only the keyspace of an application has text rows', () => {
  expect(['app', 'kv'].map(keyspace => equalsTree(keyspace, newestClusterVersion))).toEqual([true, false])
})

test('[RM10] new batches name the cluster version, but never one below the oldest', () => {
  expect([1, 7, 8, 9].map(version => clusterVersionOf({ clusterVersion: version }))).toEqual([8, 8, 8, 9])
})
