import { expect, test } from 'vitest'
import { type Draft, type FaultDraftKind, firstDraft, orderOf, problemsOf, sidesIn } from './draft.ts'

const nodes = ['n1', 'n2', 'n3']

test.each<[FaultDraftKind, Partial<Draft>, object]>([
  ['kill', { node: 'n2' }, { node: 'n2' }],
  ['slow-disk', { seconds: 0 }, { node: 'n1', delayMs: 40 }],
  ['partition', {}, { sides: [['n3'], ['n1', 'n2']], durationMs: 30_000 }],
  ['partition', { direction: 'deaf', other: 'n1', seconds: 0 }, { sides: [['n1'], ['n3']], oneWay: true }],
  ['drop', { type: 'accept', seconds: 0 }, { messageType: 'accept', to: 'n3', probability: 0.2 }],
  ['delay', { to: '', from: 'n1', seconds: 0 }, { delayMs: 50, jitterMs: 20, from: 'n1' }],
  ['delay', { maxMs: '50', seconds: 0 }, { delayMs: 50, to: 'n3' }],
  ['duplicate', { percent: 100, seconds: 0 }, { to: 'n3' }],
  ['crash', {}, { node: 'n1', messageType: 'vote' }],
  [
    'crash',
    { count: 3, step: 'committed', group: 'orders.0', restart: 'yes' },
    { node: 'n1', messageType: 'vote', count: 3, when: 'committed', group: 'orders.0', restart: true },
  ],
])('%s with %j', (kind, choices, order) => {
  expect(orderOf(kind, { ...firstDraft(nodes), ...choices }, nodes)).toEqual({ kind, ...order })
})

test.each<[FaultDraftKind, Partial<Draft>, string]>([
  ['slow-disk', { diskMs: '60001' }, 'an integer from 0 to 60000'],
  ['delay', { minMs: '' }, 'an integer from 0 to 600000'],
  ['delay', { minMs: '80' }, 'an integer from 80 to 600000'],
])('a wrong number orders nothing, and says why: %s with %j', (kind, choices, why) => {
  const draft = { ...firstDraft(nodes), ...choices }
  expect([orderOf(kind, draft, nodes), Object.values(problemsOf(draft))]).toEqual([undefined, [why]])
  expect(orderOf('kill', draft, nodes)).toEqual({ kind: 'kill', node: 'n1' })
})

test('two nodes can be cut off together if the others are as many', () => {
  expect(sidesIn(nodes)).toEqual(nodes)
  expect(sidesIn(['n1', 'n2', 'n3', 'n4'])).toContain('n2,n4')
})
