/**
 * Where the inventory finds the formats. The compiler reads this module, and nothing runs it. The names of the members
 * appear in `inventory.txt` and must stay; the imports follow the source when it is moved or renamed.
 */

import type { z } from 'zod'
import type { Ballot } from '../../actors/src/paxos/ballot.ts'
import type { CheckpointMeta } from '../../actors/src/replica/state-pointer.ts'
import type { marked } from '../../actors/src/replicated/cut-mark.ts'
import type { GroupConfig } from '../../actors/src/replicated/group.ts'
import type { Batch } from '../../actors/src/replicated/machine-host.ts'
import type { CutAnswer, GroupAudit, GroupLog, GroupStatus } from '../../actors/src/replicated/queries.ts'
import type { ReadonlyTable } from '../../actors/src/replicated/state-machine.ts'
import type { SessionAnswer, SessionRequest } from '../../actors/src/sessions/messages.ts'
import type { Assignment, ShardMap } from '../../actors/src/sharding/shard-map.ts'
import type { TokenTable } from '../../actors/src/sharding/token-table.ts'
import type { Order } from '../../actors/src/shop/order.ts'
import type { placementIndexes } from '../../actors/src/transactions/migration/placement-index.ts'
import type { sizeIndex } from '../../actors/src/transactions/migration/size-samples.ts'
import type { Operation, OperationResult, Outcome, TxId } from '../../actors/src/transactions/operations.ts'
import type { table } from '../../actors/src/transactions/rows.ts'
import type { StateRow } from '../../actors/src/upgrade/segments.ts'
import type { loggedValues } from '../../cli/src/admin-client/logged-values.ts'
import type { saveRecording } from '../../cli/src/admin-client/save-recording.ts'
import type { Checkpoint as ImportCheckpoint } from '../../cli/src/import/checkpoint.ts'
import type { BackupFrame } from '../../cluster/src/backup/format.ts'
import type { FolderRecord } from '../../cluster/src/backup/head/folder-record.ts'
import type { Head } from '../../cluster/src/backup/head/record.ts'
import type { salvaged } from '../../cluster/src/backup/salvage/salvage.ts'
import type { BackupLabel } from '../../cluster/src/backup/segments.ts'
import type { UploadRecord } from '../../cluster/src/backup/storage/bucket.ts'
import type { agreementOf } from '../../cluster/src/config/agreement.ts'
import type { clusterSchema, nodeSchema } from '../../cluster/src/config/schema.ts'
import type { StoredFacts } from '../../cluster/src/config/stored-layout.ts'
import type { FolderLayout } from '../../cluster/src/launcher/data/data-folder.ts'
import type { Launcher } from '../../cluster/src/launcher/launcher.ts'
import type { RunningCluster } from '../../cluster/src/launcher/running.ts'
import type { FaultRequest } from '../../cluster/src/node/admin/faults.ts'
import type { announce } from '../../cluster/src/node/members/announce.ts'
import type { Discovery } from '../../cluster/src/node/members/discovery.ts'
import type { runNode } from '../../cluster/src/node/process.ts'
import type { recordedIdempotency } from '../../cluster/src/node/routes/idempotency.ts'
import type { SecretRotation } from '../../cluster/src/node/secret-rotation.ts'
import type { LeaderReport } from '../../cluster/src/node/socket/leaders.ts'
import type { SocketFailure } from '../../cluster/src/node/socket/socket-frame.ts'
import type { TokenService } from '../../cluster/src/node/tokens/token-service.ts'
import type { ToLauncher } from '../../cluster/src/process/parent.ts'
import type { leaveToken } from '../../cluster/src/process/port-token.ts'
import type { collect } from '../../dashboard/server/collector/index.ts'
import type { ProgressFile } from '../../dashboard/server/collector/progress-file.ts'
import type { IncidentStore } from '../../dashboard/server/incidents/store.ts'
import type { runDashboard } from '../../dashboard/server/process.ts'
import type { TraceStore } from '../../dashboard/server/traces/store.ts'
import type { ClientMessage, ServerMessage } from '../../library/src/browser/protocol.ts'
import type { VersionRecord } from '../../library/src/data/calls/version-record.ts'
import type { EntryRow, Marker } from '../../library/src/data/collections/model/format.ts'
import type { ErasureRow } from '../../library/src/data/erasure/model/marker-format.ts'
import type { FeedPass, FeedRecord } from '../../library/src/data/feeds/model/format.ts'
import type { FileState } from '../../library/src/data/files/model/format.ts'
import type {
  ClientRequest,
  MemberResponse,
  WorkResponse,
} from '../../library/src/data/groups/remote/client-protocol.ts'
import type { NotReady, QueryResponses } from '../../library/src/data/groups/remote/protocol.ts'
import type { RoomsResponse } from '../../library/src/data/groups/remote/room-protocol.ts'
import type { ServerRequest } from '../../library/src/data/groups/remote/server.ts'
import type { OnceRecord } from '../../library/src/data/idempotency/model/once.ts'
import type { CallRecord } from '../../library/src/data/inspection/call.ts'
import type { InitialStateRecord } from '../../library/src/data/model/actors/initial-state.ts'
import type { Row } from '../../library/src/data/model/actors/row.ts'
import type { StoredConstraint } from '../../library/src/data/model/indexes/constraints.ts'
import type { StoredCursors } from '../../library/src/data/model/values/pages.ts'
import type { readEntries } from '../../library/src/data/queries/entries.ts'
import type { counterIndex, keyIndex } from '../../library/src/data/replica/index-definitions.ts'
import type { messageIndex } from '../../library/src/data/replica/message-index.ts'
import type { runIndex } from '../../library/src/data/replica/run-entries.ts'
import type { scheduleIndex } from '../../library/src/data/replica/schedule-index.ts'
import type { timerIndexes } from '../../library/src/data/replica/timer-index.ts'
import type { Mark, RequestRow } from '../../library/src/data/timers/model/message-rows.ts'
import type { connect } from '../../library/src/hosts/connect/connect.ts'
import type { join } from '../../library/src/hosts/join/join.ts'
import type { Chunk } from '../../library/src/runs/jobs/model/chunks.ts'
import type { DedupeState, ScheduleState } from '../../library/src/runs/jobs/model/rows.ts'
import type { EncodedJournal, StoredJournal } from '../../library/src/runs/journal/journal-format.ts'
import type { Payload } from '../../library/src/runs/journal/payload.ts'
import type { QueueState } from '../../library/src/runs/queues/model/queue-actor.ts'
import type { HistoryEntry, StreamEntry } from '../../library/src/runs/workflows/model/state.ts'
import type { FlatJournal } from '../../library/src/upgrade/flat-journal.ts'
import type { Answer } from '../../runtime/src/kernel/ports.ts'
import type { Handshake } from '../../runtime/src/mesh/handshake.ts'
import type { Meta } from '../../runtime/src/storage/sqlite/meta.ts'

/** The code that these reach is searched for actors, state machines, rows, notes, file names and SQLite schemas. */
export interface Programs {
  node: typeof runNode
  launcher: typeof Launcher
  library: [typeof join, typeof connect]
  tools: [typeof saveRecording, typeof loggedValues, typeof salvaged]
  dashboard: [typeof TraceStore, typeof collect]
}

/** Types that several formats contain. They are listed once, as `<name>`. */
export interface SharedTypes {
  assignment: Assignment
  ballot: Ballot
  'group config': GroupConfig
  'library question': ServerRequest
  'library row': Row
  operation: Operation
  'operation result': OperationResult
  outcome: Outcome
  'shard map': ShardMap
  'token table': TokenTable
  'transaction id': TxId
}

type RowIn<Table> = Table extends ReadonlyTable<infer Value> ? Value : never
type ShardRow<Name extends keyof typeof table> = RowIn<ReturnType<(typeof table)[Name]>>

/** Formats that are sent or stored as `unknown`, as JSON or as bytes, so that the search cannot see their types. */
export interface DeclaredTypes {
  'actor learner row "state"': StateRow
  'backup frame': BackupFrame
  'backup head': Head
  'backup label': BackupLabel
  'backup upload': UploadRecord
  'browser request': ClientMessage
  'browser response': ServerMessage
  'client request': ClientRequest | SessionRequest
  'client response':
    | Exclude<MemberResponse, { type: 'noAnswer' }>
    | SessionAnswer
    | SocketFailure
    | LeaderReport
  'file cluster.json': RunningCluster
  'file layout.json': FolderLayout
  'file backup-head.json': FolderRecord
  'file map.json': ShardMap | StoredFacts
  'file node.yaml': z.input<typeof nodeSchema>
  'file settings.json': z.input<typeof clusterSchema>
  'group query result': { audit: GroupAudit; cut: CutAnswer; log: GroupLog; status: GroupStatus }
  'launcher fault rule': FaultRequest
  'launcher message': ToLauncher
  'import checkpoint': ImportCheckpoint
  'library answer': QueryResponses | { work: WorkResponse; rooms: RoomsResponse } | NotReady
  'library collection entry': EntryRow
  'library collection marker': Marker
  'library erasure marker': ErasureRow
  'library file': FileState
  'library mark of a pair': Mark
  'library request': RequestRow
  'library feed': FeedRecord
  'library feed job': FeedPass
  'library row with pages': StoredCursors
  'library idempotency record': OnceRecord
  'library call record': CallRecord
  'library constraint': StoredConstraint
  'library initial state': InitialStateRecord
  'library version defaults': VersionRecord
  'library saga journal': StoredJournal
  'library workflow history entry': HistoryEntry
  'library workflow stream entry': StreamEntry
  'library queue': QueueState
  'library encoded journal': EncodedJournal
  'library chunk': Chunk
  'library chunk payload': Payload
  'library deduplication ID': DedupeState
  'library schedule': ScheduleState
  'library saga journal of 0.2.0': FlatJournal
  'log batch': Batch
  'machine shard table "e"': ShardRow<'escrow'>
  'machine shard table "l"': ShardRow<'locks'>
  'machine shard table "p"': ShardRow<'prepared'>
  'machine shard table "r"': ShardRow<'records'>
  'machine shard table "s"': ShardRow<'sessions'>
  'machine shard table "t"': ShardRow<'tombstones'>
  'machine shard table "tally"': ShardRow<'tallies'>
  'machine shard table "u"': ShardRow<'unfinished'>
  'machine shard table "v"': ShardRow<'values'>
  'mesh reply': Answer
  'shop order': Order
  'state file header': CheckpointMeta
}

/** Code whose calls of `JSON.stringify` and `JSON.parse` define a format that has no exported type. */
export interface JsonCode {
  'file collected.json': typeof ProgressFile
  'file dashboard.json': typeof runDashboard
  'file incidents.json': typeof IncidentStore
  'file of a port': typeof leaveToken
  'file rotation.json': typeof SecretRotation
  'file tokens.json': typeof TokenService
  'mesh discovery': typeof Discovery
  'mesh handshake': typeof Handshake
  'mesh handshake terms': typeof agreementOf
  'node announcement': typeof announce
  'node.db metadata': typeof Meta
}

/** Functions whose object literals are stored or sent without a declared type. */
export interface LiteralCode {
  'any message': typeof marked
}

/** Code whose string literals are stored or sent names. */
export interface NamingCode {
  'http idempotency': typeof recordedIdempotency
  'index of counters': typeof counterIndex
  'index of keys': typeof keyIndex
  'index of messages': typeof messageIndex
  'index of placements': typeof placementIndexes
  'index of runs': typeof runIndex
  'index of schedules': typeof scheduleIndex
  'index of sizes': typeof sizeIndex
  'index of timers': typeof timerIndexes
  'library collection cursor': typeof readEntries
  'node.db metadata keys': typeof Meta
}
