/** Builds request traces and the cluster history from recordings (README.md). Needs no Node.js API. */

export { counted, preciseDuration } from '../text/format.ts'
export { dashboardClient } from '../text/user-agents.ts'
export type { Change } from './changes.ts'
export type { Choice } from './choices.ts'
export type { Clocks } from './clock-alignment.ts'
export { EventLogCache } from './event-log/cache.ts'
export {
  type Downtime,
  downtimeKindOf,
} from './event-log/downtime.ts'
export type { ClusterEvent } from './event-log/events.ts'
export type { Fault } from './event-log/faults.ts'
export {
  type ClusterHistory,
  clusterHistoryOf,
} from './event-log/history.ts'
export type { Leadership } from './event-log/leadership.ts'
export {
  type EventLogNote,
  eventLogNotes,
} from './event-log/notes.ts'
export {
  type StatName,
  StatsRing,
} from './event-log/seconds.ts'
export { isView, termLabel } from './event-log/term-label.ts'
export { sumsOf } from './explain.ts'
export {
  decodedSegment,
  idOfRequest,
  isDashboardPoll,
  joinFound,
  RequestFinder,
  type RequestQuery,
} from './find-requests.ts'
export { entriesOf, recordingOf } from './from-blocks.ts'
export type { Passage } from './messages.ts'
export { groupOf, isAsker, nodeOf } from './names.ts'
export { isFailedStep, type Origin, type RequestTarget, titleByOrigin } from './origin.ts'
export type { ReplicaVotes } from './quorums.ts'
export { Recording } from './recording.ts'
export { isServerError, requestSpan } from './request-span.ts'
export { type Attributes, labelOf, type Span } from './span.ts'
export { momentAt, outlineOf, placeOf, type Stretch, stretchesOf } from './stretches.ts'
export {
  type ChosenSlot,
  type Fsync,
  type MessageKind,
  messageKinds,
  type SliceMessage,
  type TimeSlice,
  timeSliceOf,
} from './time-slice.ts'
export { assemble, spansOf, type Trace } from './trace/assemble.ts'
export type { Segment } from './trace/critical-path.ts'
export type { Phase } from './trace/phases.ts'
export { requestRecordsOf, rootsOf } from './trace/request-records.ts'
