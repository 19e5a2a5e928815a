import { expect, test } from 'vitest'
import { node, overviewWith, proved } from '../../../../cli/src/overview/overview.fixture.ts'
import { doneWith, durabilityText } from './first-visit.ts'

const killed = node('n1', { state: 'killed' })
const allOk = { 'replicas equal': 'ok', money: 'ok', goods: 'ok', locks: 'ok', reads: 'ok' } as const

test('a leader that is dead is a step; its successor counts when somebody has looked', () => {
  expect(doneWith({}, overviewWith(3))).toEqual([])
  expect(doneWith({}, overviewWith(3, killed))).toEqual(['kill'])
  expect(doneWith({ kill: 1_000 }, overviewWith(3, killed))).toEqual([])
})

test('the last step is a proof after the death, when nothing is broken any more', () => {
  const provedAt = (atMs: number) => proved({ atMs, checks: allOk })
  const done = { kill: 1_000, takeover: 2_000 }
  expect(doneWith({ order: 1_000 }, overviewWith(3, provedAt(2_001)))).toEqual([])
  expect(doneWith(done, overviewWith(3, provedAt(999)))).toEqual([])
  expect(doneWith(done, overviewWith(3, killed, provedAt(2_001)))).toEqual([])
  expect(doneWith(done, overviewWith(3, provedAt(2_001)))).toEqual(['proof'])
})

test('only replicated data is said to survive the loss of replicas', () => {
  const [single, three] = [overviewWith(1), overviewWith(3)]
  const replicaSets = { carts: { place: 9, members: { n1: { votes: 1 } }, read: 1, write: 1 } }
  expect(durabilityText(three)).toContain('survive the loss of a minority of replicas')
  expect(durabilityText(single)).toBe(
    'The data has only one voting replica. Committed writes survive a restart, but can be lost with its disk.',
  )
  expect(durabilityText({ ...three, groups: single.groups })).toBe(durabilityText(single))
  expect(durabilityText({ ...three, replicaSets })).toMatch(/^Some data has only one voting replica/)
  expect(durabilityText({ ...single, groups: {} })).toBe('')
})
