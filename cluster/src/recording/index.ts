/** From recordings of all nodes to traces that a person understands (README.md). Nothing here needs Node.js. */
export { assemble, spansOf, type Trace } from './assemble.ts'
export type { Change } from './changes.ts'
export type { Choice, Disk } from './choices.ts'
export {
  type Choosing,
  type Closeup,
  type CloseupMessage,
  closeupOf,
  type Fsync,
  type MessageKind,
  messageKinds,
} from './closeup.ts'
export { type CriticalPath, criticalPathOf, type Segment, type Spent } from './critical-path.ts'
export { duration, explain, sumsOf } from './explain.ts'
export { joinFound, RequestFinder, type RequestQuery } from './find-requests.ts'
export { entriesOf, recordingOf } from './from-blocks.ts'
export type { Passage } from './messages.ts'
export { groupOf, isAsker, nodeOf } from './names.ts'
export type { Phase } from './phases.ts'
export type { ReplicaVotes } from './quorums.ts'
export { Recording } from './recording.ts'
export { type Attributes, labelOf, type Span, type SpanEvent } from './span.ts'
export { type Root, rootsOf, type Slot, type Story, storyOf } from './story.ts'
export { momentAt, outlineOf, placeOf, type Stretch, stretchesOf } from './stretches.ts'
export { type Past, pastOf } from './tape/tape.ts'
export { type Down, downKindOf } from './tape/tape-downs.ts'
export { type ClusterEvent, clusterEvents } from './tape/tape-events.ts'
export type { Cut, Fault } from './tape/tape-faults.ts'
export type { Lead } from './tape/tape-leads.ts'
export { TapeMemory } from './tape/tape-memory.ts'
export { type TapeNote, tapeNotes } from './tape/tape-notes.ts'
export { type FigureName, Seconds } from './tape/tape-seconds.ts'
export { isView, termLabel } from './tape/term-label.ts'
export type { Line } from './tell.ts'
export { type Clocks, Timeline } from './timeline.ts'
export { missingPart, type Wait } from './waits.ts'
