/** Builds request traces and the cluster history from recordings (README.md). Needs no Node.js API. */

export { preciseDuration as duration } from '../text/format.ts'
export type { Change } from './changes.ts'
export type { Choice, Disk } from './choices.ts'
export { ClockAlignment as Timeline, type Clocks } from './clock-alignment.ts'
export { EventLogCache, EventLogCache as TapeMemory } from './event-log/cache.ts'
export type { Isolation, Isolation as Cut } from './event-log/compat/isolations.ts'
export {
  type Downtime,
  type Downtime as Down,
  downtimeKindOf,
  downtimeKindOf as downKindOf,
} from './event-log/downtime.ts'
export { type ClusterEvent, clusterEvents } from './event-log/events.ts'
export type { Fault } from './event-log/faults.ts'
export {
  type ClusterHistory,
  type ClusterHistory as Past,
  clusterHistoryOf,
  clusterHistoryOf as pastOf,
} from './event-log/history.ts'
export type { Leadership, Leadership as Lead } from './event-log/leadership.ts'
export {
  type EventLogNote,
  type EventLogNote as TapeNote,
  eventLogNotes,
  eventLogNotes as tapeNotes,
} from './event-log/notes.ts'
export {
  type StatName,
  type StatName as FigureName,
  StatsRing,
  StatsRing as Seconds,
} from './event-log/seconds.ts'
export { isView, termLabel } from './event-log/term-label.ts'
export { explain, sumsOf } from './explain.ts'
export {
  dashboardClient,
  idOfRequest,
  isDashboardPoll,
  joinFound,
  RequestFinder,
  type RequestQuery,
} from './find-requests.ts'
export { entriesOf, recordingOf } from './from-blocks.ts'
export type { Passage } from './messages.ts'
export { groupOf, isAsker, nodeOf } from './names.ts'
export { isFailedStep, type Origin, titleByOrigin } from './origin.ts'
export type { ReplicaVotes } from './quorums.ts'
export { Recording } from './recording.ts'
export { isServerError, requestSpan } from './request-span.ts'
export { type Attributes, labelOf, type Span, type SpanEvent } from './span.ts'
export { momentAt, outlineOf, placeOf, type Stretch, stretchesOf } from './stretches.ts'
export {
  type ChosenSlot,
  type ChosenSlot as Choosing,
  type Fsync,
  type MessageKind,
  messageKinds,
  type SliceMessage,
  type SliceMessage as CloseupMessage,
  type TimeSlice,
  type TimeSlice as Closeup,
  timeSliceOf,
  timeSliceOf as closeupOf,
} from './time-slice.ts'
export { assemble, spansOf, type Trace } from './trace/assemble.ts'
export { type CriticalPath, criticalPathOf, type Segment, type Spent } from './trace/critical-path.ts'
export type { Line } from './trace/narrative.ts'
export type { Phase } from './trace/phases.ts'
export {
  type RequestRecords as Story,
  type Root,
  requestRecordsOf,
  requestRecordsOf as storyOf,
  rootsOf,
  type Slot,
} from './trace/request-records.ts'
export { missingPart, type Wait } from './trace/waits.ts'
