/** Writes a planned admission. It claims the jobs that a worker can take, and gives slots to all other steps (QU15). */

import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import { type Row, treeIn } from '../../data/model/actors/row.ts'
import type { ClusterTime } from '../../data/model/environment.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import type { WaitingStep } from '../../data/replica/run-index.ts'
import type { ChunkChange } from '../jobs/model/chunk-actor.ts'
import type { ChunkOutcome } from '../jobs/model/chunk-transitions.ts'
import { type ChunkLease, chunkKeyIn, jobKey } from '../jobs/model/chunks.ts'
import { hasDueTimer, shortRowAfter } from '../journal/effects.ts'
import type { StepAdmission } from '../journal/journal-actor.ts'
import { codeOf } from '../journal/lanes.ts'
import { onClaim, shortJournalIn, stages } from '../journal/short-journal.ts'
import type { Admission } from './admission.ts'
import { fenceOf, type Grant, type GrantedRow, grantLimits } from './model/grants.ts'
import type { QueueUpdate } from './model/queue-actor.ts'
import type { Grantee } from './worker-polls.ts'

/** The operations of one transaction. Each resolves to whether it has applied. */
export interface GrantPorts {
  admit(row: string, admission: StepAdmission): Promise<boolean>
  changeChunk(chunkKey: string, change: ChunkChange): Promise<boolean>
  update(update: QueueUpdate): Promise<boolean>
  /** The ID of the `TicketSource` that has the row. */
  sourceOf(row: string): string
}

export interface Exchanged extends Admission {
  /** The chunks can record all of them. */
  readonly completed: readonly ChunkOutcome[]
  readonly grantees: readonly Grantee[]
  readonly wallMs: number
}

/** What an admission writes besides the queue's row. */
interface Writes {
  readonly chunks: Map<string, Change>
  readonly journals: (readonly [row: string, StepAdmission])[]
}

type Change = { completed: ChunkOutcome[]; leased: Omit<ChunkLease, 'endsAtMs'>[]; promoted: number[] }

/** Resolves to the new grants. With undefined, the queue or a job has changed, and the transaction must abort. */
export async function grant(exchanged: Exchanged, ports: GrantPorts): Promise<Grant[] | undefined> {
  const { steps, update, completed, grantees } = exchanged
  const writes: Writes = { chunks: new Map(), journals: [] }
  const added: Grant[] = []
  for (const outcome of completed) changeOf(writes, outcome.chunkKey).completed.push(outcome)
  for (const [grantee, own] of divide(steps, grantees, grantLimits.bytes - storedSizeOf(update.grants ?? [])))
    if (grantee === undefined) for (const step of own) giveSlot(writes, step)
    else added.push(lease(writes, grantee, own, exchanged))
  // The chunks go first, because they create the journals of promoted jobs.
  const changed = await Promise.all(Array.from(writes.chunks, one => ports.changeChunk(...one)))
  if (changed.includes(false)) return undefined
  if ((await Promise.all(writes.journals.map(one => ports.admit(...one)))).includes(false)) return undefined
  const usage = update.usage && { ...update.usage }
  for (const { row } of usage ? steps : []) {
    const source = ports.sourceOf(row)
    if (usage?.[source])
      usage[source] = { ...usage[source], admitted: usage[source].admitted + 1, lastRow: row }
  }
  const grants = [...(update.grants ?? []), ...added]
  const isUpdated = await ports.update({ ...update, usage, grants: grants.length > 0 ? grants : undefined })
  return isUpdated ? added : undefined
}

function changeOf({ chunks }: Writes, chunkKey: string): Change {
  const change = chunks.get(chunkKey) ?? { completed: [], leased: [], promoted: [] }
  chunks.set(chunkKey, change)
  return change
}

/** Any worker can then claim the step. That needs a journal. */
function giveSlot(writes: Writes, { row, lane, position = 0, queuedAt }: WaitingStep): void {
  const chunkKey = chunkKeyIn(row)
  const journalRow = chunkKey === undefined ? row : rowKey(codeOf(lane).type, jobKey(chunkKey, position))
  if (chunkKey !== undefined) changeOf(writes, chunkKey).promoted.push(position)
  writes.journals.push([journalRow, { queuedAt }])
}

/** Claims the jobs on behalf of the worker, each where it is stored. */
function lease(writes: Writes, grantee: Grantee, jobs: WaitingStep[], { update, wallMs }: Exchanged): Grant {
  const [{ worker, sinceMs, durationMs }, sequence] = [grantee, update.sequence + 1]
  const { owner } = fenceOf({ worker, sequence })
  const rows: GrantedRow[] = []
  for (const [row, own] of Map.groupBy(jobs, job => job.row)) {
    const [chunkKey, { lane, queuedAt }] = [chunkKeyIn(row), own[0] as WaitingStep]
    const positions = own.map(({ position = 0 }) => position)
    if (chunkKey === undefined)
      writes.journals.push([row, { queuedAt, claim: { owner, leaseMs: durationMs } }])
    else
      changeOf(writes, chunkKey).leased.push({
        owner,
        durationMs,
        startedAtMs: Math.floor(wallMs),
        positions,
      })
    rows.push(chunkKey === undefined ? [row] : [row, codeOf(lane).type, positions])
  }
  return { worker, sequence, sinceMs, durationMs, rows }
}

/** Gives each job to the worker with the most free slots. The steps without a worker get only a slot. */
function divide(
  steps: readonly WaitingStep[],
  grantees: readonly Grantee[],
  maxBytes: number,
): Map<Grantee | undefined, WaitingStep[]> {
  const freeByLane = new Map<string, number[]>()
  let bytes = 0
  return Map.groupBy(steps, ({ row, lane, position, isLeasable }) => {
    if (!isLeasable || bytes >= maxBytes) return undefined
    const free = freeByLane.get(lane) ?? grantees.map(one => one.freeSlots(lane))
    freeByLane.set(lane, free)
    const most = Math.max(...free)
    if (!(most >= 1)) return undefined
    const at = free.indexOf(most)
    free[at] = most - 1
    bytes += position === undefined ? row.length : storedSizeOf(position)
    return grantees[at]
  })
}

/** [JB83] The row after the admission has claimed its job. Undefined unless its short journal waits for that. */
export function admitShort(
  stored: Row | undefined,
  { queuedAt, claim }: StepAdmission,
  now: ClusterTime,
  settings: RecordSettings,
): Row | undefined {
  const job = claim && shortJournalIn(treeIn(stored))
  if (!claim || job?.stage !== stages.waiting || job.order !== queuedAt || hasDueTimer(stored, now))
    return undefined
  return shortRowAfter(stored, now, settings, out => onClaim(job, claim, out))
}
