/** What a worker of the workflow model commits next: one turn of driver.ts, with the real `Batch` and `Replay`. */
import type { Saga } from '../journal/definition.ts'
import { Batch, type Report } from './batch.ts'
import { type Advance, type HistoryEntry, isCompleted } from './model/state.ts'
import { isStopping } from './model/transitions.ts'
import { Replay, type Run } from './replay.ts'

export interface Turn {
  readonly run: Run
  readonly history: readonly HistoryEntry[]
  readonly reports: readonly Report[]
  /** The body of the next transaction throws. */
  readonly rejects: boolean
}

export interface Planned {
  readonly event: Advance
  /** The transaction that commits with the event. */
  readonly change?: string | undefined
  /** The suffix of the child that starts with the event. */
  readonly child?: string | undefined
}

export const thrown = { name: 'Error', message: 'error', stack: 'stack' } as const

export async function planTurn(
  saga: Saga,
  { run, history, reports, rejects }: Turn,
  prefersSignals = false,
): Promise<Planned> {
  const replay = await Replay.start(saga, 'key', run, 0)
  for (const entry of history) await replay.deliver(entry)
  replay.checkOpen(run.workflow.open)
  const batch = new Batch(run, replay, { nowMs: 0 }, prefersSignals)
  const { workflow } = batch.view
  const complete = async (mayStartChildren: boolean): Promise<void> => {
    await batch.plan(mayStartChildren)
    batch.conclude(
      workflow.open.some(({ isRunning }) => isRunning),
      false,
    )
  }
  await batch.absorb(reports)
  if (
    isStopping(run) &&
    !workflow.hasCancelledChildren &&
    workflow.open.some(one => one.child && !isCompleted(one))
  )
    batch.add({ type: 'cancelledChildren' })
  await complete(true)
  if (batch.overlooksSignal) return planTurn(saga, { run, history, reports, rejects }, true)
  const [next] = batch.isForward && batch.actions.length === 0 ? replay.changes : []
  if (next === undefined) return { event: batch.event, child: batch.children[0]?.suffix }
  const [name, { undo }] = next
  const operation = { name, kind: 'change', state: 'pending' } as const
  if (rejects) {
    batch.record(operation, { state: 'rejected', thrown })
    return { event: batch.event }
  }
  await batch.close({ ...operation, undo: undo && 'change' }, { state: 'done' })
  await complete(false)
  return { event: batch.event, change: name }
}
