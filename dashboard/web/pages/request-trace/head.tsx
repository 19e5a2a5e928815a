/** The header of a request trace: its outcome, links to adjacent traces, and the repeat menu. */
import { useNavigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { Button } from '../../components/button.tsx'
import { useReport } from '../../components/report.tsx'
import { readView } from '../../feed/index.ts'
import { RunAgainMenu } from './run-again.tsx'
import { remarksOf, titleOf } from './title.ts'

interface Props {
  readonly trace: RequestTrace
  /** Why the trace cannot be updated. */
  readonly problem: string | undefined
}

export function Head({ trace, problem }: Props): ReactNode {
  const { transaction, traceId, missing, error } = trace
  return (
    <div className="flex flex-wrap items-start gap-x-6 gap-y-2">
      <div className="min-w-[min(100%,580px)] flex-1">
        <h1 className="wrap-anywhere text-title">{titleOf(trace)}</h1>
        {error !== undefined && <p className="wrap-anywhere font-medium text-bad">{error}</p>}
        <p className="flex flex-wrap gap-x-3 text-ink2">
          <code className="font-code">{transaction ?? traceId}</code>
          {trace.phases.length > 0 && <span>{remarksOf(trace)}</span>}
          {problem !== undefined && <span className="truncate text-warntext">{problem}</span>}
          {missing.length > 0 && (
            <span className="text-warntext">Incomplete: records of {missing.join(' and ')} are missing</span>
          )}
        </p>
      </div>
      <div className="flex flex-wrap gap-2 pt-0.5">
        <AdjacentButton trace={trace} to="previous" label="Previous" />
        <AdjacentButton trace={trace} to="next" label="Next" />
        <Button onClick={() => document.getElementById('spans')?.scrollIntoView()}>Show spans</Button>
        <RunAgainMenu trace={trace} />
      </div>
    </div>
  )
}

interface AdjacentProps {
  readonly trace: RequestTrace
  readonly to: 'previous' | 'next'
  readonly label: string
}

function AdjacentButton({ trace: { traceId, beganAt }, to, label }: AdjacentProps): ReactNode {
  const report = useReport()
  const navigate = useNavigate()
  const open = async () => {
    const { trace, at } = await readView('beside', { trace: traceId, at: beganAt, to })
    await navigate({
      to: '/traces/{-$trace}',
      params: { trace },
      search: ({ win }) => ({ win, at: Math.round(at) }),
      state: true,
    })
  }
  return <Button onClick={() => report(open)}>{label}</Button>
}
