/** Lets the leader of a group check a deduplication ID as soon as its active run has changed (../jobs/SPEC.md, JB16). */
import type { Group } from '../../data/groups/groups.ts'
import { actorIn, rowKey } from '../../data/model/actors/keys.ts'
import { type Change, treeIn } from '../../data/model/actors/row.ts'
import { failingStepOf } from '../jobs/model/handover.ts'
import { type DedupeState, dedupeType } from '../jobs/model/rows.ts'
import { currentJournalIn } from '../journal/journal-format.ts'
import { hasEnded } from '../journal/succession.ts'
import { dedupeKeyOfRun } from './dedupe.ts'

export interface HandoverPorts {
  leads(): boolean
  /** Never rejects. The timer of the ID's row repeats a check that has failed, or that a new leader has missed. */
  check(key: string): Promise<void>
}

/** The replica sees every change of a run, whichever process has made it. */
export function followActiveRuns({ changeStream }: Group, { leads, check }: HandoverPorts): void {
  /** The IDs that are being checked, and whether each needs another check. */
  const checking = new Map<string, boolean>()
  const request = async (key: string): Promise<void> => {
    const isRunning = checking.has(key)
    checking.set(key, true)
    if (isRunning) return
    while (checking.get(key) && leads()) {
      checking.set(key, false)
      await check(key)
    }
    checking.delete(key)
  }
  const examine = (row: string): void => {
    const name = actorIn(row)
    const key = name && dedupeKeyOfRun(name)
    if (key === undefined) return
    const state = treeIn(changeStream.stored(rowKey(dedupeType, key))?.row) as Partial<DedupeState>
    if (state?.waiting !== undefined && state.waiting.after === name?.key) void request(key)
  }
  changeStream.follow({
    changed({ changes }) {
      const rows = leads() ? changes.filter(mayAllowHandover).map(({ row }) => row) : []
      // This runs within a turn of the node, which must only schedule work.
      if (rows.length > 0) queueMicrotask(() => rows.forEach(examine))
    },
    ended: () => undefined,
  })
}

function mayAllowHandover({ kept }: Change): boolean {
  if (kept === undefined) return true
  const journal = currentJournalIn(kept, head => head.hasSuccessor)
  if (journal?.followedBy === undefined) return false
  return hasEnded(journal) || failingStepOf(journal, 0)?.isIdle === true
}
