/** Replicas compare digests, so each difference of `apply` must end at exactly the rules at which it was released. */
import { expect, test } from 'vitest'
import { currentRules, rulesFor } from '../replicated/machine-host.ts'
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

/** The record after a command with these rules. */
function recordAfter(
  command: Parameters<ReturnType<typeof oneShard>['apply']>[0],
  rules: number,
  usedBytes = 0,
) {
  const shard = oneShard({}, [[rowKey.answers, usedBytes]])
  shard.apply(command, rules)
  return shard.store.get('r/s:1') as RecordRow | undefined
}

const refused = { reason: 'invalid', operation: 0, detail: '' } as const

test.each<[behaviour: string, firstRules: number, holds: (rules: number) => boolean]>([
  ['a record uses capacity', 1, rules => recordAfter(execute(put('a', 1)), rules)?.bytes !== undefined],
  [
    'a record has the position of its key',
    2,
    rules => recordAfter(execute(put('a', 1)), rules)?.at !== undefined,
  ],
  [
    'a refusal needs the current epoch',
    2,
    rules => recordAfter({ type: 'refuse', ...attempt, epoch: 9, refused }, rules) === undefined,
  ],
  [
    'records may use more than 1 GiB',
    3,
    rules => rules > 0 && recordAfter(execute(put('a', 1)), rules, 2 ** 30) !== undefined,
  ],
  [
    'a closed attempt has the retention of its request',
    3,
    rules =>
      recordAfter({ type: 'abort', attempts: [{ ...attempt, retainMs }] }, rules)?.retainUntilMs !==
      undefined,
  ],
  [
    'records may use more than 20 GiB',
    8,
    rules => rules > 0 && recordAfter(execute(put('a', 1)), rules, 20 * 2 ** 30) !== undefined,
  ],
  [
    'a large result expires before its record',
    3,
    rules => {
      const shard = oneShard({}, [
        [rowKey.answers, limits.answerBytes / 2],
        ['v/kv/a', { value: 'x'.repeat(8_000), version: 1 }],
      ])
      shard.apply(execute(get('a')))
      shard.clock.timeMs += tightRetentionMs
      const none = { finished: [], records: [], tombstones: [], sessions: [] }
      shard.apply({ type: 'forget', ...none, results: ['s:1'] }, rules)
      return (shard.store.get('r/s:1') as RecordRow).outcome?.status === 'expired'
    },
  ],
  [
    'a record has the sources of its results',
    5,
    rules => recordAfter(execute(get('a')), rules)?.sources !== undefined,
  ],
  [
    'an erasure is recorded',
    5,
    rules => {
      const shard = oneShard()
      shard.apply(execute({ op: 'delete', keyspace: 'kv', key: 'a', erases: 1 }), rules)
      return shard.store.has(rowKey.erasures)
    },
  ],
])('[RM10] %s from rules %i on', (_, firstRules, holds) => {
  const all = Array.from({ length: currentRules + 1 }, (_, rules) => rules)
  expect(all.filter(holds)).toEqual(all.slice(firstRules))
})

test('[RM10] new batches name the cluster version, but never old rules', () => {
  expect([1, 6, 7, 8].map(level => rulesFor({ level }))).toEqual([7, 7, 7, 8])
})
