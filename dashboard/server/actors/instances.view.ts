/** The actors of an application, by their keys, with their states. */
import { actorIn, isRow, type Row } from '@synod/cluster/edge'
import { z } from 'zod'
import { getJson } from '../cluster/ask-node.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { Unreadable, view } from '../views/view.ts'
import { type SagaView, sagaIn } from './saga.ts'

export type { SagaView } from './saga.ts'

export interface Instance {
  readonly type: string
  readonly key: string
  /** JSON. */
  readonly state: string
  /** Timer → when it is due, by the clock of the group; for a date, in Unix milliseconds. */
  readonly timers: Readonly<Record<string, number>>
  /** Its dates, cron schedules and pending saga requests, one line each. */
  readonly scheduled: readonly string[]
  readonly version: number
  /** If it is the journal of a saga. */
  readonly saga?: SagaView
}
interface Scanned {
  readonly entries: readonly { readonly key: string; readonly value: unknown; readonly version: number }[]
  readonly more: boolean
}

const mostInstances = 200
const askMs = 3_000

export const instances = view({
  /** `find`: the begin of a key, of a type, or of both: `rooms/12`. */
  query: z.strictObject({ find: z.string().max(1_000).default('') }),
  everyMs: 2_000,
  read: ({ find }, { cluster }) => findInstances(cluster, find),
})

/** `find`: the begin of a key, of a type, or of both. Throws `Unreadable`. */
export async function findInstances(cluster: Cluster, find: string) {
  const [node] = (await cluster.running()).nodes
  if (node === undefined) throw new Unreadable(503, 'No node is responding.')
  const scan = async (prefix: string) => {
    const url = `${node.url}/kv/app?prefix=${encodeURIComponent(prefix)}&limit=${mostInstances}`
    return (await getJson(url, cluster.adminToken, askMs)) as Scanned
  }
  // A key may have slashes, too, and rows are in the order of its first part.
  const [first = '', ...rest] = find.split('/')
  const scans = await Promise.all([...new Set([first, rest[0] ?? ''])].map(scan))
  const found = scans.flatMap(({ entries }) => entries.flatMap(entry => instanceIn(entry) ?? []))
  const fits = found.filter(([, { type, key }]) => key.startsWith(find) || `${type}/${key}`.startsWith(find))
  return { instances: Object.fromEntries(fits), more: scans.some(({ more }) => more) }
}

export function instanceIn({
  key: row,
  value,
  version,
}: Scanned['entries'][number]): [string, Instance][] | undefined {
  const { type, key } = actorIn(row) ?? {}
  // Counters have rows of their own.
  if (type === undefined || key === undefined || type.includes('#')) return undefined
  if (!isRow(value)) return undefined
  const { state, dates = {} } = value
  const timers = { ...value.timers }
  for (const [name, { atMs }] of Object.entries(dates)) timers[name] = atMs
  const saga = sagaIn(type, key, state)
  return [
    [
      row,
      {
        type,
        key,
        state: JSON.stringify(state),
        timers,
        scheduled: scheduledIn(value),
        version,
        ...(saga && { saga }),
      },
    ],
  ]
}

export function scheduledIn({ dates = {}, outbox = [] }: Row): string[] {
  return [
    ...Object.entries(dates).map(([name, { atMs, schedule }]) => {
      const due = `${name}: due ${new Date(atMs).toJSON()}`
      return schedule ? `${due} (${schedule.cron}, ${schedule.timeZone}, missed: ${schedule.missed})` : due
    }),
    ...new Set(outbox.map(({ type, key }) => `saga ${type} ${key}: waiting to start`)),
  ]
}
