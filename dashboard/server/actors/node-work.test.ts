import type { RecordingEntry } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { NodeWork } from './node-work.ts'

const common = { node: 'n3', process: 'p' }
const handled = (event: number, actor: string, atMs: number, cause: number, from = ''): RecordingEntry => ({
  ...common,
  kind: 'handled',
  event,
  actor,
  atMs,
  cause,
  from,
  type: 'accept',
  tookMs: 2,
  wrote: false,
  threw: false,
  subject: { slot: 94 },
})

test('a message waits from its arrival, or from the end of the event that sent it', () => {
  const work = new NodeWork()
  work.add({ ...common, kind: 'received', peer: 'n1', first: -7, count: 2, atMs: 100 })
  work.add(handled(1, 'n3/acceptor/kv.0', 138, -8, 'n1/proposer/kv.0'))
  work.add(handled(2, 'n3/learner/kv.0', 145, 1, 'n3/acceptor/kv.0'))
  work.add(handled(3, 'n3/learner/kv.0', 150, 0))
  const seen = work.take()
  expect(seen.get('n3/acceptor/kv.0')).toMatchObject({
    longestWaitMs: 38,
    last: [{ from: 'n1', about: 'slot 94', waitedMs: 38, tookMs: 2 }],
  })
  expect(seen.get('n3/learner/kv.0')).toMatchObject({ longestWaitMs: 5, tookMs: [2, 2] })
  expect(seen.get('n3/learner/kv.0')?.last[1]).not.toHaveProperty('waitedMs')
  const [next] = work.take().values()
  expect(next).toMatchObject({ longestWaitMs: 0, tookMs: [], last: [{ atMs: 138 }] })
})
