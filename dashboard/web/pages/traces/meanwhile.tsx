/** What all nodes noted while a request ran, and shortly before. */
import type { ReactNode } from 'react'
import { EventLine } from '../../components/event.tsx'
import { Head } from '../../components/panel.tsx'
import { useView } from '../../feed/index.ts'

/** A cause may lie some seconds back. */
const beforeMs = 3_000
const afterMs = 1_000
const shown = 8

interface Props {
  readonly fromMs: number
  readonly toMs: number
}

export function Meanwhile({ fromMs, toMs }: Props): ReactNode {
  const { value } = useView('past', {
    from: Math.floor(fromMs - beforeMs),
    to: Math.ceil(toMs + afterMs),
  })
  const events = Object.entries(value?.events ?? {}).sort(([, one], [, other]) => one.atMs - other.atMs)
  return (
    <section className="mt-5">
      <Head title="Cluster events during this request" />
      {value === undefined ? null : events.length === 0 ? (
        <p className="py-2 text-ink2">No events.</p>
      ) : (
        events
          .slice(0, shown)
          .map(([id, event]) => <EventLine key={id} event={event} places={value.groups} />)
      )}
      {events.length > shown && <p className="py-1 text-ink3">and {events.length - shown} more</p>}
    </section>
  )
}
