/** How runs, steps and stored values are shown, here and on the Data page. */
import { printableLines } from '@synod/cluster/printable'
import { Link, useSearch } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { SagaStep, SagaView } from '../../../server/actors/saga.ts'
import { counted } from '../../components/numbers.ts'
import { Fact } from '../../components/panel.tsx'
import { type Level, Sign } from '../../components/sign.tsx'

export type RunName = Pick<SagaView, 'type' | 'key'>

export const link = 'underline underline-offset-2'

export function runId({ type, key }: RunName): string {
  return `${type}/${key}`
}

/** A key may contain slashes, and a type may not. */
export function parseRunId(id: string): RunName {
  const [type = '', ...parts] = id.split('/')
  return { type, key: parts.join('/') }
}

interface RunLinkProps {
  readonly run: RunName
  readonly className?: string
  readonly children?: ReactNode
}

export function RunLink({ run, className = link, children }: RunLinkProps): ReactNode {
  // Other pages have parameters with the same names, such as `after`.
  const list = useSearch({ from: '/workflows', shouldThrow: false })
  return (
    <Link
      to="/workflows"
      search={{ ...list, run: runId(run), history: undefined }}
      resetScroll={false}
      className={className}
    >
      {children ?? `${run.type} ${run.key}`}
    </Link>
  )
}

const levels: Readonly<Partial<Record<string, Level>>> = {
  completed: 'fine',
  failed: 'bad',
  retrying: 'warn',
  compensating: 'warn',
  parked: 'warn',
}

export function StateSign({ state }: { readonly state: string }): ReactNode {
  const level = levels[state]
  return level === undefined ? (
    <span className="m-px size-3 shrink-0 rounded-full border-2 border-edge" />
  ) : (
    <Sign level={level} />
  )
}

const labels: Readonly<Record<string, string>> = { inDoubt: 'in doubt', timedOut: 'timed out' }

export function stepStateText({ state, isParked, failedAttempts }: SagaStep, hasRunFailed: boolean): string {
  const parts = [labels[state] ?? state]
  const isCompensation = state === 'done' && hasRunFailed
  if (isParked) parts.push(isCompensation ? 'compensation parked' : 'parked')
  if (failedAttempts > 0) parts.push(counted(failedAttempts, 'failed attempt'))
  return parts.join(', ')
}

export function StoredText({ text }: { readonly text: string }): ReactNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <pre tabIndex={0} className="max-h-60 overflow-y-auto whitespace-pre-wrap font-code text-ink2">
      {printableLines(text)}
    </pre>
  )
}

const maxInlineLength = 80

export function JsonText({ text }: { readonly text: string }): ReactNode {
  return (
    <StoredText text={text.length <= maxInlineLength ? text : JSON.stringify(JSON.parse(text), null, 2)} />
  )
}

export function jsonFact(name: string, text: string | undefined): ReactNode {
  const value = text !== undefined && <JsonText text={text} />
  return value && <Fact name={name}>{value}</Fact>
}
