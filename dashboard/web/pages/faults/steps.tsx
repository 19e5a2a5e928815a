/** The steps of a fault scenario: a mark for each, joined by a line, with what came of it, and when. */
import type { ReactNode } from 'react'
import { durationText } from '../../components/numbers.ts'

export type StepState = 'waiting' | 'running' | 'ok' | 'unexpected' | 'stopped'

export interface Step {
  readonly id: string
  readonly words: ReactNode
  readonly state: StepState
  readonly seen?: ReactNode
  /** Since the begin of all. */
  readonly afterMs?: number | undefined
}

const stateLabels: Readonly<Record<StepState, string>> = {
  waiting: 'not started',
  running: 'running',
  ok: 'as expected',
  unexpected: 'not as expected',
  stopped: 'stopped',
}

export function Steps({ steps }: { readonly steps: readonly Step[] }): ReactNode {
  return (
    <table className="w-full border-collapse">
      <thead>
        <tr className="text-left text-ink2 text-label">
          <th className="w-[30px]">
            <span className="sr-only">State</span>
          </th>
          <th className="h-7 w-[45%] border-rule2 border-b font-normal">expected</th>
          <th className="border-rule2 border-b font-normal">observed</th>
          <th className="w-14 border-rule2 border-b text-right font-normal">after</th>
        </tr>
      </thead>
      <tbody>
        {steps.map((step, place) => (
          <Row key={step.id} step={step} isFirst={place === 0} next={steps[place + 1]} />
        ))}
      </tbody>
    </table>
  )
}

interface RowProps {
  readonly step: Step
  readonly isFirst: boolean
  readonly next: Step | undefined
}

function Row({ step: { words, seen, state, afterMs }, isFirst, next }: RowProps): ReactNode {
  const look = {
    waiting: 'text-ink3',
    running: 'font-semibold',
    ok: '',
    unexpected: 'font-semibold',
    stopped: 'text-ink2',
  }[state]
  return (
    <tr className={look} aria-current={state === 'running' ? 'step' : undefined}>
      <td className="relative h-11 p-0">
        {!isFirst && <Line className={`top-0 ${state === 'waiting' ? 'border-rule2' : 'border-ink'}`} />}
        {next && <Line className={`bottom-0 ${next.state === 'waiting' ? 'border-rule2' : 'border-ink'}`} />}
        <Mark state={state} />
      </td>
      <td className="border-rule border-b py-1 pr-4">{words}</td>
      <td className={`border-rule border-b py-1 pr-4 ${seenLook(state)}`}>{seen}</td>
      <td className="border-rule border-b text-right font-normal text-ink2">
        {afterMs !== undefined && durationText(afterMs)}
      </td>
    </tr>
  )
}

function seenLook(state: StepState): string {
  if (state === 'unexpected') return 'text-bad'
  return state === 'ok' ? 'text-ink2' : ''
}

/** Half of the line between two marks. */
function Line({ className }: { readonly className: string }): ReactNode {
  return <span className={`absolute left-[7px] h-1/2 border-l-2 ${className}`} />
}

function Mark({ state }: { readonly state: StepState }): ReactNode {
  const ground = { ok: 'fill-ink', unexpected: 'fill-bad' }[state as string] ?? 'fill-paper'
  const ring = { waiting: 'stroke-rule2', running: 'stroke-ink', stopped: 'stroke-ink2' }[state as string]
  return (
    <svg
      width="16"
      height="16"
      viewBox="0 0 16 16"
      role="img"
      aria-label={stateLabels[state]}
      className="relative"
    >
      <circle cx="8" cy="8" r="8" className={ground} />
      {ring !== undefined && (
        <circle
          cx="8"
          cy="8"
          r="6.5"
          className={`fill-none ${ring}`}
          strokeWidth={state === 'running' ? 3 : 2}
          strokeDasharray={state === 'running' ? '33 8' : undefined}
        />
      )}
      <path d={drawings[state]} className={`fill-none ${ring ?? 'stroke-paper'}`} strokeWidth="1.8" />
    </svg>
  )
}

const drawings: Readonly<Record<StepState, string | undefined>> = {
  waiting: undefined,
  running: undefined,
  ok: 'm4.5 8.3 2.4 2.4 4.6-5',
  unexpected: 'm5 5 6 6m0-6-6 6',
  stopped: 'M5 8h6',
}
