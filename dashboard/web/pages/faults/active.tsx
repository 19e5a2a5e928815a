/** What is broken now, since when, and what ends it. */
import { type FaultView, faultText, type Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { useCommandLine } from '../../components/command.tsx'
import { timeOfDay, wholeSeconds } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { useReport } from '../../components/report.tsx'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { applyRemedy } from '../live/remedies.tsx'

export interface FaultsProps {
  readonly overview: Overview
  /** Why faults cannot be injected or cleared now. */
  readonly why: string | undefined
}

export function ActiveFaults({ overview, why }: FaultsProps): ReactNode {
  const { isLive } = useTimeSelection()
  const report = useReport()
  const lineOf = useCommandLine()
  const faults = Object.entries(overview.faults).toSorted(([, one], [, other]) => one.sinceMs - other.sinceMs)
  return (
    <section>
      <Head title={isLive ? 'Active faults' : `Active faults at ${timeOfDay(overview.atMs)}`} />
      {faults.length === 0 && <Empty title="No active faults." />}
      <ul>
        {faults.map(([id, fault]) => (
          <li key={id} className="flex items-center justify-between gap-4 border-rule border-b py-2">
            <span>
              <span className="block font-semibold text-bad">{wordsOf(fault)}</span>
              <span className="text-ink2">{timesOf(fault, overview.atMs)}</span>
            </span>
            {fault.undo !== undefined && (
              <Button
                disabled={why !== undefined}
                title={why ?? lineOf(fault.undo.command)}
                onClick={() => report(() => applyRemedy(fault.undo?.order))}
              >
                {fault.undo.words}
              </Button>
            )}
          </li>
        ))}
      </ul>
    </section>
  )
}

function wordsOf({ order }: FaultView): string {
  if (order.kind === 'kill') return `${order.node} was killed`
  if (order.kind === 'pause') return `${order.node} is paused`
  // The time stands below.
  const { durationMs: _, ...lasting } = { durationMs: 0, ...order }
  const words = faultText(lasting as Parameters<typeof faultText>[0], false)
  return words.replace(/^(messages|each) /, first => `${first.slice(0, 1).toUpperCase()}${first.slice(1)}`)
}

function timesOf({ order, sinceMs }: FaultView, atMs: number): string {
  const lastsMs = 'durationMs' in order ? order.durationMs : undefined
  const since = `since ${timeOfDay(sinceMs)}`
  return lastsMs === undefined
    ? `${since}, for ${wholeSeconds(atMs - sinceMs)}`
    : `${since}, ends in ${wholeSeconds(sinceMs + lastsMs - atMs)}`
}
