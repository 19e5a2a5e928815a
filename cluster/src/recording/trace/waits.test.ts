import { expect, test } from 'vitest'
import { timeOf } from '../causes.ts'
import { Recording } from '../index.ts'
import { vacancyBefore } from './waits.ts'

function noted(atMs: number, actor: string, name: string, attributes: object) {
  return {
    kind: 'note',
    node: actor.slice(0, 2),
    process: 'life',
    atMs,
    event: 0,
    actor,
    name,
    attributes,
  } as never
}
const ended = noted(100, 'n1', 'ended', { why: 'killed by a fault' })
const leads = noted(900, 'n2/proposer/kv.0', 'leads', { group: 'kv.0', from: 'n1', why: 'handed over' })
const reasonIn = (...notes: never[]) => vacancyBefore(new Recording(notes), leads).because

test('the end of the former leader is the reason for a wait, unless it had come back', () => {
  expect(reasonIn(ended, leads)).toBe('n1 exited: killed by a fault')
  expect(reasonIn(ended, noted(500, 'n1', 'ready', {}), leads)).toBe('n1 transferred leadership')
})

test('an exit is dated by its closed connection, unless the node reconnected', () => {
  const exit = { ...(ended as object), node: '' } as never
  const closed = noted(60, 'n2', 'link down', { peer: 'n1', why: 'the peer closed: code 1006' })
  expect(timeOf(new Recording([closed, exit]), exit)).toBe(60)
  expect(timeOf(new Recording([closed, noted(70, 'n2', 'link up', { peer: 'n1' }), exit]), exit)).toBe(100)
})
