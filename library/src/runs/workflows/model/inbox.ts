import { storedSizeOf } from '../../../data/model/values/tags.ts'
import type { Signal } from '../../journal/journal.ts'
import { isCompleted, type Operation, type Received, resultBytes, workflowLimits } from './state.ts'
import type { WorkflowJournal } from './transitions.ts'

export function takeSignal(journal: WorkflowJournal, operation: Operation): void {
  const signal = journal.signals?.find(({ name }) => operation.accepts?.includes(name))
  if (signal === undefined) return
  journal.signals = journal.signals?.filter(one => one !== signal)
  Object.assign(operation, { state: 'done', received: signal.name, result: signal.value })
}

export function returnSignals(journal: WorkflowJournal, operations: readonly Received[]): void {
  const returned = operations.flatMap(({ received, result }) =>
    received === undefined ? [] : { name: received, digest: '', value: result },
  )
  if (returned.length > 0) journal.signals = [...returned, ...(journal.signals ?? [])]
}

/** The other receives return their signals too, and take them again, so that the order of the signals holds (WF8). */
export function onWithdraw(journal: WorkflowJournal, operation: Operation): void {
  const { workflow } = journal
  const holders = workflow.open.filter(
    ({ received }) => received !== undefined && received === operation.received,
  )
  returnSignals(journal, holders)
  workflow.open = workflow.open.filter(one => one !== operation)
  for (const one of holders) Object.assign(one, { state: 'waiting', received: undefined, result: undefined })
  for (const one of [...holders, ...workflow.open])
    if (one !== operation && !isCompleted(one)) takeSignal(journal, one)
}

/** The signals with these names that the function has not seen. */
export function countSignals({ signals = [], workflow }: WorkflowJournal, names: readonly string[]): number {
  if (names.length === 0) return 0
  const stored = [
    ...signals.map(({ name }) => name),
    ...workflow.open.flatMap(({ received }) => received ?? []),
  ]
  return stored.filter(name => names.includes(name)).length
}

/** [WF8] Signals of other names do not block one that the run waits for. */
export function hasInboxSpace({ signals = [], workflow }: WorkflowJournal, signal: Signal): boolean {
  const isAwaited = workflow.open.some(one => !isCompleted(one) && one.accepts?.includes(signal.name))
  const stored = resultBytes(workflow, 'wait')
  return (
    (isAwaited && stored === 0) || stored + storedSizeOf([...signals, signal]) <= workflowLimits.inboxBytes
  )
}
