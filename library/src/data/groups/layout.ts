/** In how many groups the actors lie, and how data gets from one layout into another. */

import { defaultReplication, type ShardMap } from '@synod/actors'
import { readLayout, settingsOf } from '@synod/cluster/config/stored-layout.ts'
import { invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import type { Json } from '@synod/runtime/protocol'
import {
  type EncodedJournal,
  encodeJournal,
  journalIn,
  type StoredJournal,
} from '../../runs/journal/journal-format.ts'
import { keyspace } from '../model/actors/keys.ts'
import { isRow, treeIn } from '../model/actors/row.ts'
import { requestRowIn } from '../timers/model/message-rows.ts'

/** Throws a `TypeError` if it is no choice. */
export function checkReplicas(replicas: unknown): void {
  if (replicas !== undefined && replicas !== 3 && replicas !== 5)
    throw invalidOption('replicas', replicas, 'use 3 or 5, or omit it to store all actors in every process')
}

/** [AP70] Without `replicas`, every process has a replica of all actors. */
export function layoutFor(processes: number, replicas?: number) {
  checkReplicas(replicas)
  const groups = replicas === undefined ? 1 : Math.max(processes, fewestThatShare(replicas))
  return {
    [keyspace]: { shards: 16, groups, replicas: replicas ?? processes, replication: defaultReplication },
  }
}

/** The smallest cluster in which a process has only a part of the actors. */
export function fewestThatShare(replicas: number): number {
  return replicas + 2
}

/** [AP75] Throws `Failure` if the folder was made with another option `replicas`. */
export function refuseOtherLayout(data: string, map: ShardMap): void {
  const stored = readLayout(data)
  if (stored === undefined) return
  const [was, would] = [stored, map].map(one => {
    const { groups, replicas } = settingsOf(one, keyspace)
    return groups === undefined || groups === 1 ? 'without the option replicas' : `with replicas: ${replicas}`
  })
  if (was === would) return
  throw new Failure(
    `the data in ${data} was created ${was}: join ${was}, or back it up and restore it into empty folders`,
    exitCode.usage,
  )
}

/**
 * [AP75] The value of a row in a group whose clock is `laterMs` ahead, and whose steady clock is `steadyLaterMs` ahead. Its
 * timers are due at the same time as before.
 */
export function carried(value: Json, laterMs: number, steadyLaterMs = 0): Json {
  if (!isRow(value)) return value
  const request = requestRowIn(value)
  if (request?.retryMs !== undefined) return { state: { ...request, retryMs: request.retryMs + laterMs } }
  const [state, { timers, steady }] = [treeIn(value), value]
  const journal = journalIn(state)
  const offsetMs = journal?.workflow?.steadyOffsetMs
  if (timers === undefined && offsetMs === undefined) return value
  const shifted = (times: NonNullable<typeof timers>, byMs: number): Json =>
    Object.fromEntries(Object.entries(times).map(([name, dueMs]) => [name, dueMs + byMs]))
  const workflow = offsetMs !== undefined && { ...journal?.workflow, steadyOffsetMs: offsetMs - laterMs }
  const { $sagaHead } = state as Partial<EncodedJournal>
  const fields = workflow && encodeJournal({ ...journal, workflow } as StoredJournal, $sagaHead)
  return {
    ...(value as object),
    ...(fields && { state: { ...state, ...fields } as Json }),
    ...(timers && { timers: shifted(timers, laterMs) }),
    ...(steady && { steady: shifted(steady, steadyLaterMs) }),
  }
}
