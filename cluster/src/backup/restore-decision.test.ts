import { expect, test } from 'vitest'
import { decideRestore, type RestoreView } from './restore-decision.ts'

const founders = ['n1', 'n2', 'n3']
/** A letter for each node: its restore point, or `-` for none. */
const offering = (points: string) =>
  new Map(
    [...points].map((point, at) => [
      `n${at + 1}`,
      point === '-' ? {} : { restorePoint: point, time: 'noon' },
    ]),
  )
const usual = {
  node: 'n1',
  founders,
  groups: [founders],
  absent: [],
  offers: offering('aaa'),
  existing: undefined,
  hadData: false,
  isGraceOver: true,
  begin: false,
}
const action = (view: Partial<RestoreView>) => decideRestore({ ...usual, ...view }).action

test.each([
  ['aaa', ['found', 'wait', 'wait']],
  ['-aa', ['wait', 'found', 'wait']],
  ['baa', ['wait', 'found', 'wait']],
  ['abc', ['wait', 'wait', 'wait']],
  ['a--', ['wait', 'wait', 'wait']],
  ['', ['join', 'join', 'join']],
])('[BU6, BU12, BU31] at most one node creates the timeline: %s', (points, actions) => {
  expect(founders.map(node => action({ node, offers: offering(points) }))).toEqual(actions)
})

test('[BU6] no group is left without a restored majority', () => {
  expect(action({ offers: offering('aa-'), groups: [founders, ['n3']] })).toBe('wait')
})

test('[BU31] only begin lets a majority restore, after absent nodes had time to connect', () => {
  const two = { offers: offering('aa'), absent: ['n3'] }
  expect(action(two)).toBe('wait')
  expect(action({ absent: ['n4'] })).toBe('wait')
  expect(action({ ...two, begin: true, isGraceOver: false })).toBe('wait')
  expect(action({ ...two, begin: true })).toBe('found')
  expect(action({ ...two, begin: true, absent: ['n2', 'n3'] })).toBe('wait')
})

test('[BU32] a node restores into an existing timeline only at its first start', () => {
  const existing = { restorePoint: 'a' }
  expect(action({ existing })).toBe('follow')
  expect(action({ existing, hadData: true, begin: true })).toBe('join')
  expect(action({ existing, absent: ['n3'] })).toBe('join')
  expect(action({ existing, offers: offering('b') })).toBe('join')
  expect(action({ existing: { restorePoint: undefined }, offers: offering('-') })).toBe('join')
})

test('[BU141] a founder without the backup does not join on reports from before the restore', () => {
  const discovered = { offers: offering(''), existing: { restorePoint: 'a' }, isUnseen: true }
  expect(action(discovered)).toBe('wait')
  expect(action({ ...discovered, isUnseen: false })).toBe('join')
  expect(action({ ...discovered, node: 'n4' })).toBe('join')
  expect(action({ ...discovered, existing: { restorePoint: undefined } })).toBe('join')
  expect(action({ ...discovered, offers: offering('a') })).toBe('follow')
})
