import type { RecordingEntry } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { onceEach } from '../cluster/recorded.ts'
import { pastActors } from './past-actors.ts'

const handled = (node: string, event: number, atMs: number, cause = 0): RecordingEntry => ({
  ...{ kind: 'handled', node, process: `life of ${node}`, event, atMs, cause, tookMs: 2 },
  ...{ actor: `${node}/acceptor/kv.0`, type: 'accept', from: 'n1/proposer/kv.0' },
  ...{ wrote: false, threw: false, subject: { slot: 94 } },
})

test('an actor has the messages of the second, and an event that was kept on purpose counts once', () => {
  const life = { node: 'n3', process: 'life of n3' }
  const received = { ...life, kind: 'received', peer: 'n1', first: -7, count: 1, atMs: 100 } as const
  const late = handled('n3', 2, 138, -7)
  const entries = onceEach([handled('n3', 1, 90), handled('n2', 1, 95), received, late, { ...late }])
  const seen = pastActors(entries)
  expect(seen.map(({ node, id, perSecond, longestWaitMs }) => [node, id, perSecond, longestWaitMs])).toEqual([
    ['n3', 'acceptor/kv.0', 2, 38],
    ['n2', 'acceptor/kv.0', 1, 0],
  ])
})
