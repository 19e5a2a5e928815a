/** Tickets, and what a plain scan of their rows gives for an aggregate. */
import { z } from 'zod'
import { actor } from '../../index.ts'

export const Ticket = actor({
  type: 'tickets',
  state: () => ({ tenant: '', at: new Date(0), status: '', minutes: 0 as number | null, cents: 0n }),
  // Only a schema lets a field have several types, which an aggregate must reject.
  schema: { state: z.object({ minutes: z.unknown() }) },
  index: {
    report: ['tenant', 'at', 'status', 'minutes', 'cents'],
    isOpen: ticket => ticket.status === 'open',
  },
})

export const timeZone = 'Europe/Berlin'
export const daily = { by: [{ field: 'at', unit: 'day', timeZone }, 'status'], of: ['minutes'] } as const

const dayFormat = new Intl.DateTimeFormat('en-CA', { timeZone })

export function scanDaily(states: readonly { at: Date; status: string; minutes: number | null }[]) {
  const groups = Map.groupBy(states, ({ at, status }) => `${dayFormat.format(at)} ${status}`)
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, own]) => {
      const values = own.flatMap(({ minutes }) => minutes ?? [])
      const sum = values.reduce((total, value) => total + value, 0)
      const totals = { count: values.length, sum, min: Math.min(...values), max: Math.max(...values) }
      return {
        at: key.slice(0, 10),
        status: key.slice(11),
        count: own.length,
        minutes: values.length > 0 ? totals : null,
      }
    })
}
