import { expect, test } from 'vitest'
import { blocksOfNotes } from './blocks-of-notes.ts'
import { BlockReader } from './format/reader.ts'

test('notes become a recording, also over hours', () => {
  const notes = [0, 1, 90, 91].map(minutes => ({
    atMs: 1_800_000_000_000 + minutes * 60_000,
    actor: 'kv.0',
    name: 'slot',
    attributes: { slot: minutes },
  }))
  const entries = blocksOfNotes(notes, 'log').flatMap(block => [...new BlockReader(block).entries()])
  expect(entries).toMatchObject(notes)
  expect(blocksOfNotes([], 'log').flatMap(block => [...new BlockReader(block).entries()])).toEqual([])
})
