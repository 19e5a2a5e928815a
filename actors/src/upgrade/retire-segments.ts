/** At the first start of a replica after an import, its state file becomes authoritative, and its segments go (LG4). */
import { filesOf, type Outbox, type Rows, StorageError } from '@synod/runtime/protocol'
import { type OpenState, openState, unlessCorrupt } from '../replica/state-pointer.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { matchingFile } from './import-segments.ts'
import { allSegments, committedSegments, mirrorRow, type StateRow, segmentKey, stateRow } from './segments.ts'

/** The segments that remain to be erased. */
export interface StaleSegments {
  readonly generation: number
  readonly from: number
  readonly to: number
}

/** Its timer calls `eraseStaleSegments`. */
export const eraseTimer = 'clean'
const erasedPerTurn = 32

/**
 * Undefined if the pointer is authoritative. Otherwise the caller must, in this turn, point to the file of `opened`, or
 * erase the pointer if the replica is empty.
 */
export function retireSegments(
  group: string,
  machine: StateMachine,
  rows: Rows,
  out: Outbox,
): { readonly opened?: OpenState; readonly staleSegments?: StaleSegments } | undefined {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row === undefined) {
    const [leftOver] = rows.entries(allSegments)
    if (leftOver !== undefined) out.erase(allSegments)
    if (rows.get(mirrorRow) === undefined) return undefined
    out.erase(mirrorRow)
    return {}
  }
  const opened = openImportedFile(group, machine, rows)
  const [[from] = [0]] = committedSegments(rows)
  for (const key of [stateRow, mirrorRow]) out.erase(key)
  out.setTimer(eraseTimer, 0)
  return { opened, staleSegments: { generation: row.generation, from, to: row.segments } }
}

function openImportedFile(group: string, machine: StateMachine, rows: Rows): OpenState {
  const files = filesOf(rows)
  const pointer = matchingFile(rows, files)
  const opened = pointer && unlessCorrupt(() => openState(files, pointer, machine))
  if (opened !== undefined) return opened
  // The next start imports the segments again only if the file does not match them.
  if (pointer !== undefined) files.create(pointer.name)
  throw new StorageError(
    `the data of group ${group} has no valid state file yet. No data was lost: start the node again to convert it`,
  )
}

/** One turn's share, because the segments can be as large as the heap. Returns those that remain. */
export function eraseStaleSegments(stale: StaleSegments | undefined, out: Outbox): StaleSegments | undefined {
  if (stale === undefined) return undefined
  const from = stale.from + erasedPerTurn
  if (from >= stale.to) {
    out.erase(allSegments)
    return undefined
  }
  out.erase({ from: segmentKey(stale.generation, stale.from), to: segmentKey(stale.generation, from) })
  out.setTimer(eraseTimer, 0)
  return { ...stale, from }
}
