import { expect, test } from 'vitest'
import { callsOf } from './calls.ts'
import type { Message } from './messages.ts'
import { Tape } from './recording.fixture.ts'

const session = 'n2/session/main'
const ask = (node: string, sentMs: number): Message => {
  return { type: 'submit', from: session, to: `${node}/learner/kv.0`, sentMs, arrivedMs: sentMs + 1 }
}
const answer = (node: string, sentMs: number, arrivedMs: number): Message => {
  return { type: 'submitted', from: `${node}/learner/kv.0`, to: session, sentMs, arrivedMs }
}

test('a question that was asked again while its answer was on the way has no error', () => {
  const calls = callsOf([ask('n1', 0), answer('n1', 90, 130), ask('n1', 110)])
  expect(calls.map(({ repeats, error, overMs }) => ({ repeats, error, overMs }))).toEqual([
    { repeats: 0 },
    { repeats: 1, overMs: 130 },
  ])
})

test('a question that was asked again before the answer had its turn has no error', () => {
  const tape = new Tape()
  const timer = tape.handled(110, session, 'retry')
  const handledBy = tape.handled(120, session, 'submitted')
  const calls = callsOf([
    ask('n1', 0),
    { ...answer('n1', 50, 60), handledBy },
    { ...ask('n1', 130), sentBy: timer },
  ])
  expect(calls.map(({ repeats, error, overMs }) => ({ repeats, error, overMs }))).toEqual([
    { repeats: 0 },
    { repeats: 1, overMs: 130 },
  ])
})

test('a node that died owes an answer, although the next leader gave one', () => {
  const calls = callsOf([ask('n1', 0), ask('n3', 200), answer('n3', 210, 211)])
  expect(calls.map(({ error, overMs }) => ({ error, overMs }))).toEqual([
    { error: 'no response', overMs: 200 },
    {},
  ])
})

test('a second read of a group is no retry of the first, and has its own response', () => {
  const subjectOf = (number: number) => ({ call: { asker: session, number } })
  const read = (tag: number, ms: number) => ({ ...ask('n1', ms), type: 'readKeys', subject: subjectOf(tag) })
  const response = { ...answer('n1', 20, 21), type: 'keysRead', subject: subjectOf(2) }
  expect(callsOf([read(1, 0), read(2, 10), response, read(1, 100)])).toMatchObject([
    { repeats: 0, error: 'no response', overMs: 100 },
    { repeats: 0, answered: response },
    { repeats: 1 },
  ])
})
