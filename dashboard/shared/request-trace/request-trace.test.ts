import { expect, test } from 'vitest'
import { beganAt, checkoutTrace, followed, waiting } from './request-trace.fixture.ts'
import { requestTraceOf } from './request-trace.ts'

const laterMs = beganAt + 60_000
const committed = requestTraceOf(followed(), laterMs)
const { committedMs: _, ...asked } = checkoutTrace
/** No group was asked to change anything. */
const unchanged = { ...asked, choices: [], phases: [], messages: [] }

test('a story says what was asked, and how it ended', () => {
  expect(committed).toMatchObject({
    asked: 'Checkout of order 7',
    ending: 'committed',
    attempts: 1,
    lockedMs: 0,
    committedMs: expect.closeTo(9.7),
    isComplete: true,
  })
  const refused = requestTraceOf(followed({ status: 400, outcome: 'outOfStock' }, unchanged), laterMs)
  expect(refused).toMatchObject({ ending: 'refused', because: 'out of stock' })
  expect(refused.crash).toBeUndefined()
})

test('a running request lasts until now, and its story goes on', () => {
  const story = requestTraceOf(followed({ outcome: 'running', status: 0 }, unchanged), beganAt + 700)
  expect(story).toMatchObject({ ending: 'running', tookMs: 700, endMs: 700, isComplete: false })
})

test('a crash of the deciding node loses nothing, half of nothing, and nothing again', () => {
  expect(committed.crash).toMatchObject({
    node: 'n1',
    moments: [
      {
        outcome: 'nothing',
        words: expect.arrayContaining(['nothing is sold; n3 retries with the next leader']),
      },
      { outcome: 'either', fromMs: expect.closeTo(6.7), toMs: expect.closeTo(9.7) },
      { outcome: 'committed' },
    ],
  })
})

test('lanes and messages are those of the transaction', () => {
  expect(committed.lanes.filter(({ leads }) => leads).map(({ id }) => id)).toEqual([
    'n1 orders.0',
    'n2 stock.0',
  ])
  expect(committed.messages.map(({ label, type }) => label ?? type)).toEqual([
    'read',
    'submit',
    'prepare',
    'accept',
    'vote yes',
    'submitted',
    'finish',
  ])
  expect(committed.messages[3]).toMatchObject({
    from: 'n2 stock.0',
    group: 'stock.0',
    words: 'n2 asks n1 to write slot 7 of stock.0.',
  })
})

test('of too many messages, those stay that the caller waited for', () => {
  const { messages } = checkoutTrace
  const more = Array.from({ length: 100 }, () => messages.filter(({ type }) => type !== 'heartbeat')).flat()
  const story = requestTraceOf(followed({}, { ...checkoutTrace, messages: more }), laterMs)
  expect(story.messages).toHaveLength(400)
  expect(story.messages.every(({ isCritical }) => isCritical)).toBe(true)
  expect(story.moreMessages).toBe(300)
})

test('work has its own time where it does not wait for other work', () => {
  const [root, read, submit] = committed.work
  expect(root).toMatchObject({ name: 'whole request' })
  expect(read).not.toHaveProperty('group')
  const own = submit?.own.map(([from, to]) => [from.toFixed(1), to.toFixed(1)])
  expect(own).toEqual([
    ['1.6', '2.3'],
    ['6.6', '6.7'],
    ['9.7', '10.3'],
  ])
  expect(committed.work.map(({ name }) => name)).not.toContain('fsync on n2')
})

test('the time is summed by kind, and a wait says what for', () => {
  expect(committed.spent.map(({ kind, ms, note }) => [kind, ms.toFixed(1), note])).toEqual([
    ['network', '5.0', '6 hops'],
    ['disk', '3.9', '3 of 9 fsyncs'],
    ['code', '1.5', undefined],
  ])
  const path = [...checkoutTrace.path, waiting(10, 14, 'a lock')]
  const story = requestTraceOf(followed({}, { ...checkoutTrace, path }), laterMs)
  expect(story.spent.at(-1)).toMatchObject({ kind: 'waiting', note: 'for a lock' })
  expect(story.lockedMs).toBeCloseTo(4)
})
