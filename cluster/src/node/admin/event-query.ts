/** Event feeds, as nodes and the launcher serve them: the newest events, or those `after` a sequence number. */
import type { Context } from 'hono'
import type { EventRing, NodeEvent } from '../logging/event-ring.ts'

export type EventSource = Pick<EventRing, 'after' | 'last'>

const maxEvents = 1000

export function askedEvents(c: Context, events: EventSource): readonly NodeEvent[] {
  const limit = Math.min(wholeOr(c.req.query('limit'), 100), maxEvents)
  const after = c.req.query('after')
  return after === undefined ? events.last(limit) : events.after(wholeOr(after, 0), limit)
}

export function wholeOr(text: string | undefined, fallback: number): number {
  const value = Number(text)
  return text !== undefined && Number.isSafeInteger(value) && value >= 0 ? value : fallback
}
