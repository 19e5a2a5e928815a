import { Recording } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { putsInOneSlot } from '../../../cluster/src/recording/recording.fixture.ts'
import { unansweredIn } from './unanswered.view.ts'

test('[DB13] a request counts until its answer is recorded, however many events it caused', () => {
  const { entries } = putsInOneSlot(3, {})
  expect(unansweredIn(new Recording(entries))).toBe(3)
  const [first] = entries
  if (first === undefined) throw new Error('the recording is empty')
  const { node, process, atMs } = first
  const answered = {
    kind: 'request',
    ...{ node, process, atMs, event: 1, tookMs: 10, status: 200, outcome: 'ok' },
    ...{ traceId: 'a', spanId: 'b', parentId: undefined, sampled: false, route: 'PUT /kv/', path: '' },
    ...{ client: '', kept: false, subject: {} },
  } as const
  expect(unansweredIn(new Recording([...entries, answered]))).toBe(2)
})
