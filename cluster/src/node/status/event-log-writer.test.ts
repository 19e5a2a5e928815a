import { expect, test } from 'vitest'
import { EventLogWriter, splitIntoNotes } from './event-log-writer.ts'

test('a flood of notes does not push hours off the tape', () => {
  const written: string[] = []
  const tape = new EventLogWriter({ block: 1, note: (_, name) => written.push(name) })
  for (let at = 0; at < 1_000; at++) tape.note('n1/counter/a', 'counts', { at })
  expect(written).toHaveLength(50)
})

test('figures that are too long for one note are cut into several, and none is lost', () => {
  const entries = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`group.${at}`, { leads: 1 }]))
  const found = splitIntoNotes({ node: { busy: 1 }, groups: entries })
  expect(found.length).toBeGreaterThan(2)
  for (const piece of found) expect(JSON.stringify(piece).length).toBeLessThan(2_000)
  expect(Object.assign({}, ...found.map(({ groups }) => groups))).toEqual(entries)
  expect(splitIntoNotes({})).toEqual([])
})
