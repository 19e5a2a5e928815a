import { expect, test } from 'vitest'
import type { Address } from '../address.ts'
import { anonymizeBlock } from './anonymize.ts'
import { BlockReader } from './format/reader.ts'
import { recorded } from './recorder.fixture.ts'

const replica = 'n1/learner/kv.0' as Address

test('a renamed block has the same records, with other sessions, paths and notes', () => {
  const { recorder, sink, time } = recorded({ learner: { submit: { transaction: 'tx', slot: 'slot' } } })
  for (const sequence of [1, 2]) {
    time.ms += 1
    recorder.turn(time.ms)
    const message = { type: 'submit', tx: `ann:${sequence}`, slot: 7 }
    recorder.began(replica, 'learner', { kind: 'message', from: replica, message, cause: 0 }, undefined)
    recorder.ended(true, false)
    recorder.request({
      event: 9 + sequence,
      beganMs: time.ms,
      endedMs: time.ms + 3,
      trace: [-1, 0, 0, 1],
      span: [0, -1],
      parent: undefined,
      isSampled: true,
      route: 'PUT /kv',
      path: '/kv/bob',
      client: 'curl',
      tokenName: 'ann',
      status: 200,
      outcome: 'ok',
      transaction: { session: 'ann', sequence },
    })
    recorder.note(replica, 'waits', { key: 'bob' })
  }
  recorder.flush()
  const [block] = sink.blocks.values()
  if (block === undefined) throw new Error('nothing is recorded')
  const copy = anonymizeBlock(block, {
    session: () => 'somebody with a longer name',
    path: ({ path }) => path.replace('bob', 'x'),
    attributes: ({ attributes }) => ({ ...attributes, key: 'y' }),
  })
  const text = JSON.stringify([...new BlockReader(block).entries()])
  const expected = text
    .replaceAll('ann', 'somebody with a longer name')
    .replaceAll('/bob', '/x')
    .replaceAll('bob', 'y')
  expect([...new BlockReader(copy).entries()]).toEqual(JSON.parse(expected))
  expect(Buffer.from(copy).toString('latin1')).not.toMatch(/ann|bob/)
})
