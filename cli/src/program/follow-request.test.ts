import { putsInOneSlot } from '@synod/cluster/recording/recording.fixture.ts'
import { toText } from '@synod/runtime/protocol'
import type { Requested } from '@synod/runtime/recording'
import { expect, test } from 'vitest'
import type { Recorded } from '../admin-client/recorded.ts'
import { follow } from './follow-request.ts'

const { entries } = putsInOneSlot(2)
const block = {
  node: 'n1',
  process: 'p',
  sequence: 1,
  beganMs: 1_000,
  monotonicMs: 0,
  about: {},
  entries: () => entries,
}
const recorded: Recorded = {
  endMs: 1_009,
  find: async () => ({ requests: [], found: 0, missing: [] }),
  blocks: async () => ({ blocks: [block], missing: ['n3'] }),
}

test('a request that has no answer yet is found by its transaction', async () => {
  const { request, trace, missing } = await follow(recorded, 'n1.s:2')
  expect(request).toMatchObject({ node: 'n1', outcome: 'running', transaction: 'n1.s:2', atMs: 1_000.01 })
  expect(trace.phases.every(({ transaction }) => transaction === 'n1.s:2')).toBe(true)
  expect(missing).toEqual(['n3'])
})

/** The note with which a replica records that the first put has changed the date of a text row. */
const changedText = {
  kind: 'note',
  node: 'n1',
  process: 'a',
  event: 0,
  atMs: 1_008,
  actor: 'n1/learner/kv.0',
  name: 'changed',
  attributes: {
    transaction: 'n1.s:1',
    key: 'app/a/stamps',
    before: { $text: toText({ by: 'ann', at: new Date(0) }) as string },
    after: { $text: toText({ by: 'ann', at: new Date(1) }) as string },
  },
} as const
const changedDate = {
  field: 'state.at.$date',
  before: '1970-01-01T00:00:00.000Z',
  after: '1970-01-01T00:00:00.001Z',
}

test('[VL11] a trace shows the fields that have changed in a text row', async () => {
  const blocks = [{ ...block, entries: () => [...entries, changedText] }]
  const { trace } = await follow({ ...recorded, blocks: async () => ({ blocks, missing: [] }) }, 'n1.s:1')
  expect(trace.changes).toMatchObject([changedDate])
})

test('a name that no request has gets an explanation', async () => {
  await expect(follow(recorded, 'n1.s:3')).rejects.toThrow('no recorded request matches "n1.s:3"')
  await expect(follow(recorded, '7')).rejects.toThrow('no recorded request matches "7"')
})

test('a request that failed is found by its transaction, too', async () => {
  const [begin, ...rest] = putsInOneSlot(1).entries
  if (begin?.kind !== 'handled') throw new Error('there is no request')
  const request: Requested = {
    kind: 'request',
    node: 'n1',
    process: begin.process,
    event: 99,
    atMs: 1_000,
    tookMs: 10,
    traceId: 't',
    spanId: 's',
    status: 503,
    outcome: 'unavailable',
    route: 'POST /tx',
    path: '/tx',
    client: '',
    subject: {},
    parentId: undefined,
    sampled: false,
    kept: true,
  }
  const all = [{ ...begin, cause: 99 }, ...rest, changedText, request]
  const { trace, request: found } = await follow(
    {
      ...recorded,
      find: async ({ about }) => ({ requests: about === 't' ? [request] : [], found: 0, missing: [] }),
      blocks: async () => ({ blocks: [{ ...block, entries: () => all }], missing: [] }),
    },
    'n1.s:1',
  )
  expect(found.outcome).toBe('unavailable')
  expect(trace.traceId).toBe('t')
  expect(trace.changes).toMatchObject([changedDate])
})
