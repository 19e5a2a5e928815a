/** Who led the group in the time that the score shows, up to the moment of the page; the newest first. */
import { termLabel } from '@synod/cluster/recording'
import type { ReactNode } from 'react'
import type { PastView } from '../../../server/history/past.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { timeOfDay } from '../../components/numbers.ts'
import { Empty, Loading } from '../../components/panel.tsx'
import { useTimeline } from '../../timeline/context.tsx'

const shown = 8
/** An event is noted within this time of the lead that it tells. */
const sameMs = 1_500

export function Leaders({ group }: { readonly group: string }): ReactNode {
  const { past, selection } = useTimeline()
  const { at: shownMs = Number.POSITIVE_INFINITY } = selection.query
  const leads = Object.values(past?.leads ?? {})
    .filter(lead => lead.group === group && lead.fromMs <= shownMs)
    .sort((one, other) => other.fromMs - one.fromMs)
  const { colour } = lookOf(past?.groups[group]?.place ?? Number.POSITIVE_INFINITY)
  return (
    <section className="mt-7">
      <h2 className="font-semibold">Leaders of {group}</h2>
      {past === undefined && <Loading reading="Loading recordings" lines={2} />}
      {past !== undefined && leads.length === 0 && <Empty title="No leader in the displayed time range." />}
      <ol className="mt-2">
        {leads.slice(0, shown).map(({ node, ballot, fromMs, toMs = Number.POSITIVE_INFINITY }, place) => (
          <li key={fromMs} className="relative flex gap-2.5 pb-3">
            {place < Math.min(leads.length, shown) - 1 && (
              <span className="absolute top-5 bottom-0 left-[8.5px] w-0.5" style={{ background: colour }} />
            )}
            <span
              className="m-[3px] size-[13px] shrink-0 rounded-full border-2"
              style={{
                borderColor: colour,
                ...(toMs >= shownMs && { background: colour }),
              }}
            />
            <span>
              <span className="font-semibold">{node}</span>{' '}
              <span className="text-ink2">
                {timeOfDay(fromMs)}
                {ballot !== undefined && `, ${termLabel(ballot)}`}
              </span>
              <span className="block text-ink2">{past && whyOf(past, group, fromMs)}</span>
            </span>
          </li>
        ))}
      </ol>
    </section>
  )
}

function whyOf({ events }: PastView, group: string, fromMs: number): string | undefined {
  const distance = ({ atMs }: { readonly atMs: number }): number => Math.abs(atMs - fromMs)
  return Object.values(events)
    .filter(event => event.mark === 'leads' && event.groups?.includes(group) && distance(event) < sameMs)
    .sort((one, other) => distance(one) - distance(other))[0]?.why
}
