/** Merges the requests of a deduplication ID, and keeps its runs from overlapping (../jobs/SPEC.md, JB5 to JB7 and JB15 to JB18). */
import { assert } from '@synod/runtime/protocol'
import type { Transaction } from '../../data/model/transaction.ts'
import { decideHandover, type FailingStep, failingStepOf } from '../jobs/model/handover.ts'
import { type DedupeState, dedupeActor, type WaitingRun } from '../jobs/model/rows.ts'
import type { RunEvent } from '../journal/events.ts'
import { isDormant, isTerminal, isUnstarted } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { hasEnded } from '../journal/succession.ts'
import { isCompleted } from '../workflows/model/state.ts'
import type { JournalStore, RunName } from './journal-store.ts'

/** It leaves space in a key for the type, or for the generated part of a run's key. */
export const maxDedupeIdLength = 800
/** Bounds the reads of one check. */
const maxExaminedDescendants = 16

export function dedupeKey(type: string, id: string): string {
  return `${id}/${type}`
}

/** The key of a run is its ID, a slash, and a generated part. Undefined if this key has another form. */
export function dedupeKeyOfRun({ type, key }: RunName): string | undefined {
  const end = key.lastIndexOf('/')
  return end > 0 ? dedupeKey(type, key.slice(0, end)) : undefined
}

export interface LatestRun {
  readonly state: DedupeState
  /** Undefined if the ID has no run, or if that has expired. */
  readonly journal: StoredJournal | undefined
  /** Its key, if a new request may join it. */
  readonly joinableKey: string | undefined
}

export async function latestRunOf(tx: Transaction, store: JournalStore, rowKey: string): Promise<LatestRun> {
  const state = await tx.get(dedupeActor, rowKey).read()
  const journal = state.run === null ? undefined : await read(tx, store, state.run)
  return { state, journal, joinableKey: journal && isUnstarted(journal) ? state.run?.key : undefined }
}

/** Records that the run `key` follows the latest one. Resolves to the run that it must wait for, if any. */
export async function follow(
  tx: Transaction,
  store: JournalStore,
  { state: { run, waiting }, journal }: LatestRun,
  key: string,
  option: 'dedupe' | 'debounce',
): Promise<WaitingRun | undefined> {
  if (run === null) return undefined
  // If the successor was cancelled or deleted, the new run takes its place.
  const inherited = waiting?.key === run.key ? { ...waiting, key } : undefined
  if (journal === undefined || (journal.failure === null && hasEnded(journal))) return inherited
  const send = (...events: RunEvent[]): Promise<unknown> => store.apply(run, { id: journal.id, events }, tx)
  // A restarted run may not have begun either. Its date must not delay the newer request.
  const hasNotBegun = isDormant(journal)
  if (hasNotBegun) await send(...supersession(key))
  await send({ type: 'succession', change: 'followed', option })
  return hasNotBegun || hasEnded(journal) ? inherited : { key, after: run.key }
}

/** Starts the successor of an ID if its turn has come, and deletes an unused row. Resolves to a warning if it has ended a run. */
export async function checkDedupeId(
  tx: Transaction,
  store: JournalStore,
  rowKey: string,
): Promise<string | undefined> {
  const row = tx.get(dedupeActor, rowKey)
  const { state, journal: latest } = await latestRunOf(tx, store, rowKey)
  if (state.run === null) return undefined
  if (state.waiting === undefined) {
    // A failed run can be restarted, so the next request must still find it.
    if (latest === undefined || (latest.failure === null && isTerminal(latest))) await row.remove()
    return undefined
  }
  const { type } = state.run
  const { key, after, failing: known } = state.waiting
  const [active, successor] = await Promise.all([after, key].map(one => read(tx, store, { type, key: one })))
  const sendToActive = (...events: RunEvent[]): Promise<unknown> =>
    store.apply({ type, key: after }, { id: active?.id ?? '', events }, tx)
  const wallMs = store.wallMs({ type, key })
  assert(wallMs !== undefined, 'a process knows the clock of a row that it has read')
  const found = active && (await failingStepIn(tx, store, after, active, wallMs))
  const failing = found && (known?.id === found.id ? { ...found, sinceMs: known.sinceMs } : found)
  const handover = decideHandover(active, successor, failing, wallMs)
  switch (handover.action) {
    case 'release':
      await release(tx, store, rowKey, state.run, state.waiting)
      return undefined
    case 'wait':
      await row.wait({
        failing: failing && { id: failing.id, sinceMs: failing.sinceMs },
        delayMs: handover.untilMs && Math.ceil(handover.untilMs - wallMs),
      })
      return undefined
    case 'park': {
      const message = `it kept failing, and the newer run ${key} has started instead`
      await sendToActive({ type: 'succession', change: 'parked', message })
      return undefined
    }
    case 'supersede':
    case 'force':
      await sendToActive(...supersession(key, handover.action === 'force'))
      return `${type} ${after} was cancelled, because it kept failing while the newer run ${key} waited`
  }
}

/** Lets the successor start, and leaves the ID with only its latest run. */
async function release(
  tx: Transaction,
  store: JournalStore,
  rowKey: string,
  run: RunName,
  { key }: WaitingRun,
): Promise<void> {
  const name = { type: run.type, key }
  const id = (await read(tx, store, name))?.id
  if (id !== undefined)
    await store.apply(name, { id, events: [{ type: 'succession', change: 'released' }] }, tx)
  await tx.get(dedupeActor, rowKey).set({ run })
}

function supersession(by: string, force = false): RunEvent[] {
  return [
    { type: 'cancel', message: `it was superseded by ${by}`, isAutomatic: true, force },
    { type: 'succession', change: 'superseded', by },
  ]
}

/** A workflow has no error of its own while it waits for a child that keeps failing. */
async function failingStepIn(
  tx: Transaction,
  store: JournalStore,
  key: string,
  journal: StoredJournal,
  wallMs: number,
): Promise<FailingStep | undefined> {
  const runs = [{ key, journal }]
  for (const run of runs) {
    const found = failingStepOf(run.journal, wallMs)
    if (found !== undefined) return { ...found, id: `${run.journal.id} ${found.id}` }
    for (const operation of run.journal.workflow?.open ?? []) {
      if (operation.child === undefined || isCompleted(operation) || runs.length > maxExaminedDescendants)
        continue
      const name = { type: operation.child.type, key: run.key + operation.child.suffix }
      const child = await read(tx, store, name)
      if (child !== undefined) runs.push({ key: name.key, journal: child })
    }
  }
  return undefined
}

function read(
  tx: Transaction,
  store: JournalStore,
  { type, key }: RunName,
): Promise<StoredJournal | undefined> {
  return tx.get(store.actor(type), key).read()
}
