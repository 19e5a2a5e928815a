/** Finds the actors of an application across its types. */
import { type ActorSummary, listActors, listActorTypes } from '@synod/cluster/cli'
import { rowKey } from '@synod/cluster/edge'
import { z } from 'zod'
import type { Cluster } from '../cluster/cluster.ts'
import { view } from '../views/view.ts'
import { type SagaView, sagaIn } from './saga.ts'
import { unreadable } from './sagas.view.ts'

export interface Instance {
  readonly type: string
  readonly key: string
  /** JSON. */
  readonly state: string
  /** Timer → when it is due, by the clock of the group; for a date, in Unix milliseconds. */
  readonly timers: Readonly<Record<string, number>>
  /** Its dates, cron schedules and pending saga requests, one line each. */
  readonly scheduled: readonly string[]
  readonly collections: ActorSummary['collections']
  readonly version: number
  /** If it is the journal of a saga. */
  readonly saga?: SagaView
}

interface Matches {
  /** By row. */
  readonly instances: Readonly<Record<string, Instance>>
  readonly more: boolean
}

const maxInstances = 1_000
const maxCharacters = 2 << 20

export const instances = view({
  query: z.strictObject({ find: z.string().max(1_000).default('') }),
  everyMs: 2_000,
  read: ({ find }, { cluster }) => findInstances(cluster, find, maxInstances),
})

/** `find`: a prefix of the key, or of `type/key`. Throws `Unreadable`. */
export async function findInstances(cluster: Cluster, find: string, limit: number): Promise<Matches> {
  const found = await cluster.running()
  const { types, more } = await listActorTypes(found).catch(unreadable)
  const queries = types.flatMap(({ type }) => {
    if (`${type}/`.startsWith(find)) return [{ type, prefix: '' }]
    const qualified = find.startsWith(`${type}/`) ? [{ type, prefix: find.slice(type.length + 1) }] : []
    return [...qualified, { type, prefix: find }]
  })
  const instances: Record<string, Instance> = {}
  let characters = 0
  for (const query of queries) {
    const remaining = limit - Object.keys(instances).length
    if (remaining === 0 || characters > maxCharacters) return { instances, more: true }
    const { actors, next } = await listActors(found, { ...query, limit: remaining }).catch(unreadable)
    characters += JSON.stringify(actors).length
    for (const actor of actors)
      if (!actor.isInvalid && actor.version > 0) instances[rowKey(actor.type, actor.key)] = instanceOf(actor)
    if (next !== undefined) return { instances, more: true }
  }
  return { instances, more }
}

export function instanceOf(actor: ActorSummary): Instance {
  const { type, key, state = {}, timers, collections, version } = actor
  const saga = sagaIn(type, key, state)
  return {
    type,
    key,
    state: JSON.stringify(state),
    timers: Object.fromEntries(timers.map(({ name, dueAt, dueClockMs }) => [name, dueClockMs ?? dueAt])),
    scheduled: scheduledIn(actor),
    collections,
    version,
    ...(saga && { saga }),
  }
}

export function scheduledIn({
  timers,
  pendingSagas,
}: Pick<ActorSummary, 'timers' | 'pendingSagas'>): string[] {
  const dates = timers.filter(({ dueClockMs }) => dueClockMs === undefined)
  return [
    ...dates.map(({ name, dueAt, schedule }) => {
      const due = `${name}: due ${new Date(dueAt).toJSON()}`
      return schedule ? `${due} (${schedule.cron}, ${schedule.timeZone}, missed: ${schedule.missed})` : due
    }),
    ...new Set(pendingSagas.map(({ type, key }) => `run ${type} ${key}: waiting to start`)),
  ]
}
