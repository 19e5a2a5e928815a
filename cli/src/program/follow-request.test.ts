import { putsInOneSlot } from '@synod/cluster/recording/recording.fixture.ts'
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
  const all = [{ ...begin, cause: 99 }, ...rest, request]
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
})
