/** Writes a planned admission. It claims the jobs that a worker can take, and gives slots to all other steps (QU15). */

import { rowKey } from '../model/actors/keys.ts'
import type { ChunkChange } from '../model/jobs/chunk-actor.ts'
import type { ChunkOutcome } from '../model/jobs/chunk-transitions.ts'
import { chunkKeyIn, jobKey } from '../model/jobs/chunks.ts'
import { fenceOf, type Grant, grantLimits } from '../model/queues/grants.ts'
import type { QueueUpdate } from '../model/queues/queue-actor.ts'
import type { StepAdmission } from '../model/sagas/journal-actor.ts'
import { codeOf } from '../model/sagas/lanes.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import type { WaitingStep } from '../replica/run-index.ts'
import type { Admission } from './admission.ts'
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

/** Resolves to the new grants. With undefined, the queue or a job has changed, and the transaction must abort. */
export async function grant(exchanged: Exchanged, ports: GrantPorts): Promise<Grant[] | undefined> {
  const { steps, update, completed, grantees, wallMs } = exchanged
  const sequence = update.sequence + 1
  const shares = divide(steps, grantees, grantLimits.bytes - storedSizeOf(update.grants ?? []))
  const changes = new Map<string, ChunkChange>()
  for (const [chunkKey, outcomes] of Map.groupBy(completed, one => one.chunkKey))
    changes.set(chunkKey, { completed: outcomes })
  const admissions: (readonly [row: string, StepAdmission])[] = []
  const added: Grant[] = []
  for (const [grantee, own] of shares) {
    const owner = grantee && fenceOf({ ...grantee, sequence }).owner
    const claim = grantee && { owner: owner as string, leaseMs: grantee.durationMs }
    const rows = Array.from(
      Map.groupBy(own, ({ row }) => row),
      ([row, jobs]): Grant['rows'][number] => {
        const chunkKey = chunkKeyIn(row)
        if (chunkKey === undefined) {
          for (const { queuedAt } of jobs) admissions.push([row, { queuedAt, claim }])
          return [row]
        }
        const { type } = codeOf((jobs[0] as WaitingStep).lane)
        const positions = jobs.map(({ position }) => position as number)
        const change = changes.get(chunkKey)
        if (claim === undefined) {
          changes.set(chunkKey, { ...change, promoted: positions })
          for (const { queuedAt, position = 0 } of jobs)
            admissions.push([rowKey(type, jobKey(chunkKey, position)), { queuedAt }])
        } else {
          const lease = {
            owner: claim.owner,
            durationMs: claim.leaseMs,
            startedAtMs: Math.floor(wallMs),
            positions,
          }
          changes.set(chunkKey, { ...change, leased: [...(change?.leased ?? []), lease] })
        }
        return [row, type, positions]
      },
    )
    if (grantee === undefined) continue
    const { worker, sinceMs, durationMs } = grantee
    added.push({ worker, sequence, sinceMs, durationMs, rows })
  }
  const changed = await Promise.all(Array.from(changes, ([key, change]) => ports.changeChunk(key, change)))
  if (changed.includes(false)) return undefined
  if ((await Promise.all(admissions.map(one => ports.admit(...one)))).includes(false)) return undefined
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
