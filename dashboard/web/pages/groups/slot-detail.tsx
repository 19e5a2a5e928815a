import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import type { SlotView } from '../../../server/groups/slot.view.ts'
import { Button } from '../../components/button.tsx'
import { durationText, exactTime } from '../../components/numbers.ts'
import { Loading } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import type { LogProps } from './log-grid.tsx'

interface Props extends LogProps {
  readonly slot: number
}

export function SlotDetail(props: Props): ReactNode {
  const { group, slot } = props
  const news = useView('slot', { group, slot })
  return (
    <section aria-label={`Slot ${slot}`} className="mt-4 min-h-28 border-ink border-t-[1.5px] pt-2.5">
      <ViewBoundary news={news} reading={`Loading slot ${slot}`} lines={3}>
        {view => (
          <>
            <h3 className="flex items-baseline gap-4">
              <span className="font-semibold">
                Slot {slot}
                {view.commands[0] && `, ${view.commands[0].type}`}
              </span>
              {view.request && (
                <Link
                  to="/traces/{-$trace}"
                  params={{ trace: view.request.trace }}
                  search={before => before}
                  className="underline underline-offset-2"
                >
                  {view.request.title}
                </Link>
              )}
              <code className="truncate font-code text-ink2">{view.commands[0]?.tx}</code>
              <span className="ml-auto text-ink2">{view.atMs > 0 && exactTime(view.atMs)}</span>
            </h3>
            <div className="mt-2 grid grid-cols-1 gap-8 min-[900px]:grid-cols-[minmax(0,1fr)_168px_232px]">
              <Commands view={view} />
              <Disks key={slot} group={group} slot={slot} trace={view.request?.trace} />
              <Why {...props} />
            </div>
          </>
        )}
      </ViewBoundary>
    </section>
  )
}

function Commands({ view: { commands, more, hasValues } }: { readonly view: SlotView }): ReactNode {
  if (commands.length === 0) return <p className="text-ink2">No-op: a new leader filled a gap in the log.</p>
  if (!hasValues) return <p className="text-ink2">The keys and values of a slot require the operator role.</p>
  return (
    <div className="min-w-0">
      {commands.map(({ type, tx, lines, more }, place) => (
        <div key={`${type} ${tx ?? place}`} className={place === 0 ? '' : 'mt-2 text-ink2'}>
          {place > 0 && <p className="text-label">{type}</p>}
          {lines.map(([op, key, value]) => (
            <p key={`${op} ${key}`} className="flex gap-3 font-code">
              <span className="w-12 shrink-0">{op}</span>
              <span className="min-w-0 flex-1 truncate" title={key}>
                {key}
              </span>
              <span className="min-w-0 flex-1 truncate" title={value}>
                {value}
              </span>
            </p>
          ))}
          {more > 0 && <p className="text-ink3">and {more} more</p>}
        </div>
      ))}
      {more > 0 && <p className="mt-1 text-ink3">and {more} more commands</p>}
    </div>
  )
}

interface DisksProps {
  readonly group: string
  readonly slot: number
  readonly trace: string | undefined
}

/** Found in the story of the request, which takes the nodes some work. So it is read only if somebody asks. */
function Disks({ group, slot, trace }: DisksProps): ReactNode {
  const [isAsked, ask] = useState(false)
  return (
    <div>
      <p className="text-ink2">Durable after</p>
      {trace === undefined ? (
        <p className="mt-1 text-ink3">not recorded</p>
      ) : isAsked ? (
        <DiskTimes group={group} slot={slot} trace={trace} />
      ) : (
        <Button className="mt-1.5" onClick={() => ask(true)}>
          Load timings
        </Button>
      )}
    </div>
  )
}

function DiskTimes({ group, slot, trace }: DisksProps & { readonly trace: string }): ReactNode {
  const { value, problem } = useView('story', { id: trace })
  if (value === undefined) {
    return problem === undefined ? (
      <Loading reading="Loading the trace" lines={0} />
    ) : (
      <p className="mt-1 text-ink3">The request trace was not retained.</p>
    )
  }
  const disks = value.fsyncs.filter(one => one.group === group && one.slot === slot)
  if (disks.length === 0) return <p className="mt-1 text-ink3">not recorded</p>
  const beganMs = Math.min(...disks.map(({ fromMs }) => fromMs))
  const maxMs = Math.max(...disks.map(({ toMs }) => toMs - beganMs))
  return (
    <ul className="mt-1">
      {disks
        .toSorted((one, other) => one.lane.localeCompare(other.lane))
        .map(({ lane, toMs }) => (
          <li key={lane} className="flex h-5 items-center gap-2">
            <span className="font-semibold">{lane.split(' ')[0]}</span>
            <span className="h-2 bg-ink3" style={{ width: ((toMs - beganMs) / maxMs) * 72 }} />
            <span className="whitespace-nowrap text-ink2">{durationText(toMs - beganMs)}</span>
          </li>
        ))}
    </ul>
  )
}

function Why({ slot, log: { first, chosen, replicas }, view: { members } }: Props): ReactNode {
  const silent = members.filter(node => replicas[node] === undefined)
  const lacking = Object.entries(replicas).filter(([, { cells }]) => cells[slot - first] === 'm')
  const [late] = lacking
  if (late !== undefined) {
    const [node, { applied }] = late
    return (
      <div>
        <p className="font-semibold">Why is {node} behind?</p>
        <p className="mt-1 text-ink2">
          This replica is missing slot {slot}. Once it reaches its peers, it fetches the missing entries and
          applies slots {applied + 1} to {chosen}.
        </p>
      </div>
    )
  }
  if (slot > chosen) {
    return (
      <p className="text-ink2">
        The leader has not yet seen a majority accept this slot. A new leader that finds the value proposes it
        again.
      </p>
    )
  }
  return (
    <p className="text-ink2">
      Committed, or chosen in the terms of Paxos: the value is durable on a majority and cannot change.
      {silent.length > 0 && ` ${silent.join(' and ')} will catch up after reconnecting.`}
    </p>
  )
}
