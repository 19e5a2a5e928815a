/** For readers of recordings: it loads nothing of a node. */

export { type Anonymizer, anonymizeBlock } from './recorder/anonymize.ts'
export { blocksOfNotes, type NoteAt } from './recorder/blocks-of-notes.ts'
export { BlockReader, RecordingError, readBlocks } from './recorder/format/reader.ts'
export type * from './recorder/format/records.ts'
