import { describe, expect, test } from 'vitest'
import { type Flaw, randomWorld, violationsOf, World } from './release-world.fixture.ts'

function play(history: string, flaw?: Flaw): World {
  const world = new World({ hasSchema: history.startsWith('schema '), ...(flaw && { flaw }) })
  for (const event of history.replace('schema ', '').split(' ')) {
    const [name = '', at = 0] = event.split(':')
    world.apply(name, Number(at))
  }
  return world
}

test.each([
  ['a rollback after a rename', 'rename create rollback', false],
  ['a rollback after a new type', 'retype create rollback', false],
  ['a write of another type', 'createBad', false],
  ['a rename beside old code', 'rename create', false],
  ['an unchanged reader', 'create reader add restartClient', false],
  ['edits of a field that no row has', 'create add rename:2 retype:2', false],
  ['a fix after a rollback', 'create add create rollback create add create', false],
  ['a step that is corrected before it has converted a row', 'alone create unitStep editStep update', false],
  ['another type of a nullable field', 'schema create retype:1', true],
  ['another type of elements', 'schema addArray create retype:2', true],
  ['a renamed field', 'create rename', true],
  ['an edited step', 'alone create create unitStep update editStep', true],
  ['a backup that needs a deleted step', 'create backup unitStep update deleteStep restore', true],
  ['a step that is deleted with its version', 'create renameStep deleteVersion', true],
  [
    'the return of a step that another branch has replaced',
    'alone create unitStep unitStepOnBranch:1 update rollback',
    true,
  ],
  ['a step that returns another name than the state has', 'create misspeltStep', true],
])('[SC5, SC10, SC14, SC16] %s', (_, history, isRefused) => {
  const { found, log } = play(history)
  expect({ found, isRefused: log.includes('REFUSED') }).toEqual({ found: [], isRefused })
})

test.each<[Flaw, string, string]>([
  ['no listed pairs', 'rename create', 'misread: rename'],
  ['no recorded pairs', 'rename oldCreate', 'misread: rename'],
  ['no samples', 'alone create create unitStep update editStep', 'misread: edited step'],
  ['every definition is new', 'retype create rollback', 'refused: code that has run'],
])('[SC15] the oracle notices the planted fault: %s', (flaw, history, finding) => {
  expect(violationsOf(play(history, flaw))).toEqual([finding])
})

describe.each([true, false])('with a schema: %s', hasSchema => {
  test.each([undefined, 0])(
    '[SC5, SC14, SC16] no order of releases misreads a row (rows that a start checks: %s)',
    scanLimit => {
      for (let seed = 1; seed <= 100; seed++) {
        const world = randomWorld({ hasSchema, ...(scanLimit !== undefined && { scanLimit }) }, seed)
        expect(violationsOf(world), world.log.join(' ')).toEqual([])
      }
    },
  )
})
