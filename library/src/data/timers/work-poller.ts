import type { Log } from '@synod/cluster/node/logging/log.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import type { Group } from '../groups/groups.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import type { LaneCapacity, WorkItem, WorkQuery, WorkResponse } from '../groups/remote/client-protocol.ts'
import { workLimits } from '../groups/work-offers.ts'
import { subjectOf, type TimerFailure } from '../model/actors/draft-timers.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Environment } from '../model/environment.ts'
import { isMessageKey } from './model/message-rows.ts'
import { maxFiring } from './timer-scheduler.ts'

const announceMs = 3_000

const pollPauseMs = 100

export interface WorkPollPorts {
  readonly remote: RemoteClient
  readonly environment: Environment
  readonly log: Log
  types(): readonly string[]
  readonly grants: {
    request(): Pick<WorkQuery, 'worker' | 'grantee' | 'journalVersion'>
    receive(response: WorkResponse): Promise<void>
  }
  activeRuns(): number
  isPaused?(): boolean
  lanes(): readonly LaneCapacity[]
  /** Calls the listener when a slot becomes free. Returns the function that stops it. */
  onFreeSlot(listener: () => void): () => void
  /** [SG43] New runs must not overtake those that wait in these lanes. */
  onBacklog(lanes: readonly string[]): void
  /** Called before the work of each response starts. */
  onStorage(isFull: boolean): void
  fire(item: WorkItem): Promise<TimerFailure | undefined>
}

/** Runs until the application ends or has no types, and never rejects. */
export async function pollForWork(group: Group, ports: WorkPollPorts): Promise<void> {
  const { remote, environment, log } = ports
  let hasEnded = false
  const ended = (): void => {
    hasEnded = true
  }
  const unfollow = group.changeStream.follow({ ended })
  const fire = async (change: WorkItem): Promise<void> => {
    const failure = await ports.fire(change).catch((error: unknown) => ({ error }))
    if (failure === undefined || 'isExpected' in failure || hasEnded) return
    const { type, key } = ('sender' in failure && failure.sender) || actorIn(change.row) || {}
    log(
      'warn',
      `${'timer' in failure ? subjectOf(failure) : 'a timer'} of ${type} ${key} failed and will be retried: ${messageOf(failure.error)}`,
      {
        actor: type,
        key,
      },
    )
  }
  /** The marks in progress, and whether each has been offered again since. */
  const marks = new Map<string, boolean>()
  const fireMark = async (item: WorkItem): Promise<void> => {
    const isFiring = marks.has(item.row)
    marks.set(item.row, true)
    if (isFiring) return
    while (marks.get(item.row) && !hasEnded) {
      marks.set(item.row, false)
      await fire(item)
    }
    marks.delete(item.row)
  }
  // [OB14] A delivery can wait for another group until its deadline, and the next poll must not wait with it.
  const start = (item: WorkItem): Promise<void> | undefined =>
    isMessageKey(item.row) && marks.size < maxFiring ? void fireMark(item) : fire(item)
  for (let announceAt = environment.nowMs(); !hasEnded; ) {
    if (ports.isPaused?.()) {
      await environment.sleep(pollPauseMs)
      continue
    }
    const types = ports.types()
    if (types.length === 0) break
    if (environment.nowMs() >= announceAt) {
      announceAt = environment.nowMs() + announceMs
      void remote.round(group, { type: 'work', types, limit: 0 })
    }
    const limit = Math.max(0, workLimits.activeRuns - ports.activeRuns())
    const lanes = ports.lanes()
    const next = Promise.withResolvers<void>()
    let isOpen = true
    // The leader would otherwise learn of the slot only when this poll times out.
    const stop = lanes.some(({ free }) => free === 0)
      ? ports.onFreeSlot(() => {
          if (!isOpen || !ports.lanes().some(({ free }, at) => free > 0 && lanes[at]?.free === 0)) return
          // A commit can free hundreds of slots at once.
          isOpen = false
          next.resolve()
        })
      : undefined
    const poll = async (): Promise<void> => {
      const work = await remote.round(group, { type: 'work', types, limit, lanes, ...ports.grants.request() })
      isOpen = false
      if (hasEnded) return
      if (work?.backlog !== undefined) ports.onBacklog(work.backlog)
      if (work === undefined) return environment.sleep(pollPauseMs)
      ports.onStorage(work.isStorageFull === true)
      const due = work.items.filter(({ grantedVersion }) => grantedVersion === undefined)
      await Promise.all([ports.grants.receive(work), ...due.map(start)])
    }
    await Promise.race([poll(), next.promise]).finally(stop)
  }
  ports.onBacklog([])
  unfollow()
}
