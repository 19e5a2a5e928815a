/** The record of a note: an event in words, with attributes. */
import type { Json } from '../actor.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { kinds, maxNoteBytes } from './format/layout.ts'

export function writeNote(
  block: BlockWriter,
  event: number,
  atMs: number,
  actor: string,
  name: string,
  attributes: Readonly<Record<string, Json>>,
): void {
  block.reserve()
  const { words, at } = block
  words[at + 1] = event
  words[at + 2] = block.since(atMs)
  words[at + 3] = actor === '' ? 0 : block.text(actor)
  words[at + 4] = block.text(name)
  block.close(kinds.note, 0, block.bytes(at + 5, textOf(attributes), maxNoteBytes))
}

/** Recording must not fail because an actor notes a value that is not JSON. */
function textOf(attributes: Readonly<Record<string, Json>>): string {
  try {
    return JSON.stringify(attributes)
  } catch (error) {
    return JSON.stringify({ error: String(error) })
  }
}
