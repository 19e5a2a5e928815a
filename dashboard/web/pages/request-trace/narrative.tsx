/** The narrative of a request trace, its latency breakdown, and its changes. */
import type { ReactNode } from 'react'
import type { RequestTrace, ShownChange } from '../../../shared/request-trace/request-trace.ts'
import { GroupDot } from '../../components/groups.tsx'
import { hoversGroup } from '../../components/hovered-group.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { DataLink, Literal } from '../data/data-parts.tsx'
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

function Changes({ trace }: { readonly trace: RequestTrace }): ReactNode {
  const { changes, unkept, isComplete, areValuesHidden } = trace
  const { past } = useTimeline()
  if (areValuesHidden)
    return <p className="text-ink3">Changed values and errors require the operator role.</p>
  const isPartial = isComplete && unkept.length > 0
  if (changes.length === 0 && !isPartial) return null
  return (
    <section aria-labelledby="changed">
      <h2 id="changed" className="font-semibold">
        Changes
      </h2>
      <ul className="mt-1.5">
        {[...Map.groupBy(changes, ({ row }) => JSON.stringify(row))].map(([id, fields]) => {
          const { group, key, row, isInternal } = fields[0] as ShownChange
          return (
            <li key={id} className="wrap-anywhere mb-1.5" {...hoversGroup(group)}>
              <div className="flex items-center gap-2">
                <GroupDot place={past?.groups[group]?.place ?? 0} />
                <DataLink select={row ?? {}}>
                  <Literal
                    text={row && 'type' in row ? `${row.type} ${row.key}` : key}
                    className="line-clamp-2"
                  />
                </DataLink>
                {isInternal && <span className="ml-auto shrink-0 text-ink3">internal</span>}
              </div>
              {(isInternal ? [] : fields).map(({ key, field = '', before, after }) => (
                <p key={`${key} ${field}`} className="pl-4">
                  <Literal text={field} className="text-ink3" /> <Literal text={valueText(before)} /> →{' '}
                  <Literal text={valueText(after)} />
                </p>
              ))}
            </li>
          )
        })}
      </ul>
      {isPartial && (
        <p className="text-ink3">{unkept.join(' and ')}: committed, but no changed values were recorded</p>
      )}
    </section>
  )
}
