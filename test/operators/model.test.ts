import { expect, test } from 'vitest'
import { testSeed } from '../seed.ts'
import { actionNames, applyStep, formatSteps, initialModel, parseSteps } from './model.ts'
import { drawSequences, riskyPairs } from './sequences.ts'

const sequences = drawSequences(testSeed)
const modelAfter = (text: string) => parseSteps(text).reduce(applyStep, initialModel())

test('a seed determines the sequences', () => {
  expect(drawSequences(testSeed)).toEqual(sequences)
  expect(drawSequences(testSeed + 1)).not.toEqual(sequences)
})

test('every drawn sequence meets its preconditions, and can be replayed from its text', () => {
  expect(sequences.map(formatSteps).map(parseSteps)).toEqual(sequences)
})

test.each([
  ['drain n1 live', '"drain n1 live" is not allowed'],
  ['restore 3 dropFlag', '"restore 3 dropFlag" is not allowed'],
  ['replace n3 n4 dead, emptyDisk n3', 'allowed: emptyDisk n1, emptyDisk n2, emptyDisk n4'],
  ['move kv.0 kv.1', '"move kv.0 kv.1" is not allowed'],
  ['backup, startWithVr', '"startWithVr" is not allowed'],
  ['enableTls prefer, enableTls allow', 'allowed: enableTls require'],
  ['rotateSecret 3, rotateSecret 2, rotateSecret 1', 'allowed: rotateSecret 3'],
  ['addReadReplica n4, drain n1 live', '"drain n1 live" is not allowed'],
  ['createToken t1, backup, restore 3 dropFlag, revokeToken t1', '"revokeToken t1" is not allowed'],
  ['backup, reboot', 'unknown action "reboot"'],
])('the sequence "%s" is rejected', (text, message) => {
  expect(() => parseSteps(text)).toThrow(message)
})

test('a run covers every action and every risky pair', () => {
  expect(sequences).toHaveLength(30)
  expect(new Set(sequences.flat().map(({ action }) => action))).toEqual(new Set(actionNames))
  const pairs = sequences.flatMap(steps =>
    steps.map(({ action }, index) => [action, steps[index + 1]?.action]),
  )
  for (const pair of riskyPairs) expect(pairs).toContainEqual(pair)
})

test('a restored model has the keyspaces of the backup, and the layout of a new cluster', () => {
  const restored = modelAfter(
    'addKeyspace carts, move kv.1 new, join n4, backup, addKeyspace users, restore 3 dropFlag',
  )
  expect(restored).toEqual(modelAfter('addKeyspace carts, backup'))
})
