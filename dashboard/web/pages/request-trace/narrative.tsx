/** The narrative of a request trace, its latency breakdown, and its changes. */
import type { ReactNode } from 'react'
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { GroupDot } from '../../components/groups.tsx'
import { hoversGroup } from '../../components/hovered-group.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { inMs, withUnit } from './times.ts'
import { valueText } from './value-text.ts'

export function Narrative({ trace }: { readonly trace: RequestTrace }): ReactNode {
  return (
    <div className="flex flex-col gap-5">
      <Lines lines={trace.lines} />
      <LatencyBreakdown trace={trace} />
      <Changes trace={trace} />
    </div>
  )
}

const commitKeywords = /(Committed\.|Rejected|prepare\b|votes yes|votes no|proposes|fails)/

function Lines({ lines }: Pick<RequestTrace, 'lines'>): ReactNode {
  return (
    <ol className="flex flex-col gap-1.5" aria-label="Request summary">
      {lines.map(({ atMs, text }) => (
        <li key={`${atMs} ${text}`} className="flex gap-3">
          <span className="w-11 shrink-0 text-right text-ink3 text-label leading-[18px]">{inMs(atMs)}</span>
          <span>
            {text.split(commitKeywords).map((part, at) => {
              // biome-ignore lint/suspicious/noArrayIndexKey: the text never changes
              return at % 2 === 1 ? <b key={at}>{part}</b> : part
            })}
          </span>
        </li>
      ))}
    </ol>
  )
}

const shades = {
  network: 'bg-ink',
  disk: 'bg-ink3',
  code: 'bg-rule2',
  waiting: 'bg-warn',
  unattributed: 'border border-ink3',
} as const

function LatencyBreakdown({ trace: { spent, tookMs } }: { readonly trace: RequestTrace }): ReactNode {
  if (spent.length === 0) return null
  return (
    <section aria-labelledby="spent">
      <h2 id="spent" className="font-semibold">
        Latency breakdown ({withUnit(tookMs)})
      </h2>
      <div className="mt-2 flex h-3.5 gap-px">
        {spent.map(({ kind, ms }) => (
          <div key={kind} className={shades[kind]} style={{ flexGrow: ms, flexBasis: 0 }} />
        ))}
      </div>
      <table className="mt-2 w-full">
        <tbody>
          {spent.map(({ kind, ms, note }) => (
            <tr key={kind} className="h-[19px]">
              <td className="w-5">
                <span className={`block size-2 ${shades[kind]}`} />
              </td>
              <th scope="row" className="w-20 text-left font-normal">
                {kind}
              </th>
              <td className="w-16 text-right font-medium">{withUnit(ms)}</td>
              <td className="pl-3 text-ink3 text-label">{note}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function Changes({ trace: { changes, unkept, isComplete } }: { readonly trace: RequestTrace }): ReactNode {
  const { past } = useTimeline()
  const isPartial = isComplete && unkept.length > 0
  if (changes.length === 0 && !isPartial) return null
  return (
    <section aria-labelledby="changed">
      <h2 id="changed" className="font-semibold">
        Changes
      </h2>
      <ul className="mt-1.5">
        {changes.map(({ group, key, field, before, after }) => (
          <li key={`${key} ${field}`} className="flex h-[19px] items-center gap-2" {...hoversGroup(group)}>
            <GroupDot place={past?.groups[group]?.place ?? 0} />
            <code className="min-w-0 flex-1 truncate font-code" title={key}>
              {key}
            </code>
            <span className="text-ink3">{field}</span>
            <span className="shrink-0 text-right font-medium">
              {valueText(before)} → {valueText(after)}
            </span>
          </li>
        ))}
      </ul>
      {isPartial && (
        <p className="text-ink3">{unkept.join(' and ')}: committed, but no changed values were recorded</p>
      )}
    </section>
  )
}
