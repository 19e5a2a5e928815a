import { expect, test } from 'vitest'
import { assemble, Recording, rootsOf } from '../index.ts'
import { putsInOneSlot } from '../recording.fixture.ts'

test('a trace has a narrative', () => {
  const recording = new Recording(putsInOneSlot(1).entries)
  const [trace] = rootsOf(recording).map(root => assemble(recording, root))
  expect(trace?.lines.map(({ atMs, text }) => `${(atMs - trace.startMs).toFixed(1)} ${text}`)).toEqual([
    '0.0 n1 receives the request.',
    '0.1 n1 submits the changes to kv.0, which it leads.',
    '2.1 n1 proposes the changes in slot 7 of kv.0.',
    '7.3 Committed. A majority stored it, so it is durable.',
    '10.0 The client receives the response.',
  ])
})

test.each(['7.n2.1-x', '7.n2.vr'])('an election in the term %s is described without that term', ballot => {
  const { entries } = putsInOneSlot(1)
  const attributes = { group: 'kv.0', ballot, why: 'no leader' }
  const origin = { node: 'n2', process: 'life of n2', event: 0, actor: 'n2/proposer/kv.0' }
  entries.push({ kind: 'note', ...origin, atMs: 1_005, name: 'leads', attributes })
  const recording = new Recording(entries)
  const [trace] = rootsOf(recording).map(root => assemble(recording, root))
  expect(trace?.lines.map(({ text }) => text)).toContain('n2 leads kv.0: the group had no leader.')
})
