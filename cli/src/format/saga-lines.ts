/** Formats runs, their steps and queues for `synod saga`. */
import type {
  QueueLimits,
  QueueStatus,
  RunDetails,
  RunId,
  RunSummary,
  SagaSummary,
  StepStatus,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { runKind } from '@synod/cluster/node/admin/saga-messages.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { displayedState } from '@synod/cluster/text/run-state.ts'
import { printable, shellWord, table } from '../program/output.ts'

const maxValueLength = 200
const stateLabels: Readonly<Record<string, string>> = { inDoubt: 'in doubt', timedOut: 'timed out' }

export function unfinishedTable(sagas: readonly SagaSummary[]): string {
  return table(sagas, [
    { title: 'type', value: row => printable(row.type) },
    { title: 'key', value: row => shellWord(row.key) },
    { title: 'state', value: row => printable(displayedState(row)) },
    { title: 'no progress', right: true, value: row => duration(row.stalledMs) },
    { title: 'waiting for', value: row => abbreviated(row.waitingFor) },
  ])
}

export function runTable(runs: readonly RunSummary[]): string {
  return table(runs, [
    { title: 'type', value: run => printable(run.type) },
    { title: 'key', value: run => shellWord(run.key) },
    { title: 'state', value: run => printable(displayedState(run)) },
    { title: 'started', value: run => timeText(run.startedAt) ?? '' },
    { title: 'ended', value: run => timeText(run.endedAt) ?? '' },
    { title: 'detail', value: run => abbreviated(run.waitingFor ?? failureText(run.failure) ?? '') },
  ])
}

export function detailLines(details: RunDetails): string[] {
  const { args, unusedSignals, workflow, parent, progress } = details
  const fields = {
    [runKind(details)]: runName(details),
    version: workflow?.version,
    parent: parent && runName(parent),
    state: displayedState(details),
    progress: progress === undefined ? undefined : abbreviated(JSON.stringify(progress)),
    started: timeText(details.startedAt),
    ended: timeText(details.endedAt),
    restarts: details.restarts,
    'waiting for': details.waitingFor,
    failure: failureText(details.failure),
    arguments: args === undefined ? undefined : abbreviated(JSON.stringify(args)),
    signals: unusedSignals && `${abbreviated(JSON.stringify(unusedSignals))} (unused)`,
    'trace ID': details.traceId,
  }
  return Object.entries(fields).flatMap(([name, value]) =>
    value === undefined ? [] : `${name.padEnd(12)} ${printable(String(value))}`,
  )
}

export function stepTable(steps: readonly StepStatus[]): string {
  const optional = [
    { title: 'queue', value: ({ queue }: StepStatus): string => printable(queue?.name ?? '') },
    { title: 'child', value: ({ child }: StepStatus): string => (child ? runName(child) : '') },
  ]
  return table(steps, [
    { title: 'step', value: step => printable(step.name) },
    {
      title: 'state',
      value: step => `${stateLabels[step.state] ?? step.state}${step.isParked ? ', parked' : ''}`,
    },
    ...optional.filter(({ value }) => steps.some(step => value(step) !== '')),
    { title: 'failed attempts', right: true, value: step => step.failedAttempts },
    { title: 'result', value: step => abbreviated(JSON.stringify(step.result) ?? '') },
    { title: 'error', value: step => printable(step.error ?? '') },
  ])
}

/** Indented, so that a line of an error message cannot be mistaken for the command's own output. */
export function stackText(stack: string): string {
  return stack
    .split('\n')
    .map(line => `  ${printable(line)}`)
    .join('\n')
}

export function queueTable(queues: readonly QueueStatus[]): string {
  const counts = ['depth', 'ready', 'running', 'paused'] as const
  return (
    table(queues, [
      { title: 'queue', value: queue => printable(queue.name) },
      ...counts.map(title => ({
        title: title === 'paused' ? 'retrying or parked' : title,
        right: true as const,
        value: (queue: QueueStatus): number => queue[title],
      })),
      {
        title: 'oldest',
        right: true,
        value: queue => (queue.depth === 0 ? '' : duration(queue.oldestAgeMs)),
      },
      { title: 'limits', value: queue => limitsText(queue.limits, queue.overrides) },
      { title: 'state', value: queueStateText },
    ]) + queues.flatMap(waitLines).join('')
  )
}

/** They follow the table, because a column would be too wide. */
function waitLines({ name, waitReasons = [] }: QueueStatus): string[] {
  return waitReasons.map(({ message }) => `\n${printable(name)} waits: ${printable(message)}`)
}

function queueStateText({ isPaused, throttledUntil }: QueueStatus): string {
  if (isPaused) return 'paused'
  return throttledUntil === undefined ? 'active' : `throttled until ${timeText(throttledUntil)}`
}

export function limitsText({ concurrency, perKey, rate }: QueueLimits, overrides: QueueLimits = {}): string {
  const mark = (name: keyof QueueLimits): string => (overrides[name] === undefined ? '' : ' (override)')
  const parts = [
    concurrency === undefined ? undefined : `concurrency ${concurrency}${mark('concurrency')}`,
    perKey && `${perKey.concurrency} per key${mark('perKey')}`,
    perKey?.rate && `${perKey.rate.count} per ${perKey.rate.perMs / 1_000} s and key`,
    rate && `${rate.count} per ${rate.perMs / 1_000} s${mark('rate')}`,
  ]
  return parts.filter(part => part !== undefined).join(', ') || 'none'
}

function runName({ type, key }: RunId): string {
  return `${printable(type)} ${shellWord(key)}`
}

function failureText(failure: RunDetails['failure']): string | undefined {
  return failure && `${failure.step}: ${failure.message} (${failure.cause})`
}

function timeText(unixMs: number | undefined): string | undefined {
  return unixMs === undefined ? undefined : new Date(unixMs).toISOString()
}

function abbreviated(text: string): string {
  return printable(text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text)
}
