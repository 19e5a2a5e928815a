import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { lessons, Play } from '@synod/cli/lab'
import { expect, test } from 'vitest'
import { hashOf, placeIn } from './address.ts'
import { rowsOf, sceneOf } from './diagram/scene.ts'
import { linesOf, sectionsOf } from './source.ts'

const [lesson] = lessons
if (lesson === undefined) throw new Error('no lesson')
const way = [0, 0, 0, 0, 0, 2, 4, 6, 8]

test('a link leads to an exact step, and back to the same link', () => {
  const hash = '#commit@1/3pc/late/0.4.1'
  const place = placeIn(hash)
  expect(place).toMatchObject({
    page: 'steps',
    protocol: '3pc',
    trouble: 'late',
    taken: [0, 4, 1],
    isOld: false,
  })
  expect(hashOf(lesson, '3pc', 'late', [0, 4, 1])).toBe(hash)
  expect(placeIn('')).toEqual({ page: 'questions', lesson })
  expect(placeIn('#commit@1/time')).toMatchObject({ page: 'time' })
})

test('a link of another version begins with the first step; one that cannot be read says why', () => {
  expect(placeIn('#commit@0/3pc/late/0.4.1')).toMatchObject({ page: 'steps', taken: [], isOld: true })
  for (const [hash, part] of [
    ['#comit@1', 'comit@1'],
    ['#commit@1/4pc/late', '4pc'],
    ['#commit@1/3pc/never', 'never'],
    ['#commit@1/3pc/late/0.x', '0.x'],
  ] as const) {
    expect(placeIn(hash)).toMatchObject({ page: 'questions', problem: expect.stringContaining(`“${part}”`) })
  }
})

function sceneAfter(steps: number) {
  const [protocol, trouble] = [lesson?.protocols['3pc'], lesson?.troubles.late]
  if (lesson === undefined || protocol === undefined || trouble === undefined) throw new Error('no 3pc')
  const position = new Play(lesson, protocol.type, trouble).at(way.slice(0, steps))
  return sceneOf(lesson, protocol.type, position?.way ?? [])
}

test('a message keeps its row until it arrives, and bars begin when a step is saved', () => {
  const [before, after] = [sceneAfter(8), sceneAfter(9)]
  const rows = (scene: typeof before) => scene.messages.map(({ name, sent, row }) => `${name} ${sent} ${row}`)
  expect(rows(after).slice(0, before.messages.length)).toEqual(rows(before))
  expect(after.lanes.map(({ bars }) => bars.map(({ from, step }) => `${from} ${step}`))).toEqual([
    ['5 sure', '7 paid'],
    ['2 ready', '9 cancelled'],
    ['4 ready'],
  ])
  expect(after.lanes.map(({ silences }) => silences)).toEqual([[6, 7], [8, 9], []])
  expect(rowsOf(after)[1]).toEqual({ above: 3, below: 0 })
})

test('the lines that ran are open and marked, and each other case is one line', () => {
  const file = join(import.meta.dirname, '../../../../actors/src/lab/commit/three-phase.ts')
  const lines = linesOf(readFileSync(file, 'utf8'))
  const marked = (notes: string[], heard?: string) =>
    sectionsOf(lines, notes, heard)
      .filter(({ isMarked }) => isMarked)
      .map(({ text }) => text.trim())
  expect(marked(['has all yes votes and sends the pre-commit (sure)'], 'yes')).toEqual([
    "out.note('has all yes votes and sends the pre-commit (sure)')",
    'party.heard.clear()',
    "become(party, 'sure', out)",
    "return tellAll(party, { type: 'sure' }, out)",
  ])
  // The words of this one are in the file that all protocols share.
  expect(marked(['prepares and votes yes'], 'prepare')).toEqual([
    "case 'prepare':",
    'return answer(party, from, out)',
  ])
  const folded = sectionsOf(lines, []).filter(({ isFolded }) => isFolded)
  expect(folded.map(({ text }) => text.trim())).toContain("case 'yes':")
})
