/** One actor in full: its last messages, its state, its timers. Of the past, only messages are recorded. */
import { answered, askAll } from '@synod/cli'
import { z } from 'zod'
import type { Cluster } from '../cluster/cluster.ts'
import { secondBefore } from '../cluster/recorded.ts'
import { Unreadable, view } from '../views/view.ts'
import { type ActorRow, rowOf } from './actors.view.ts'
import type { Message } from './node-work.ts'
import { pastActors } from './past-actors.ts'
import { unreadable } from './sagas.view.ts'

export type { Message } from './node-work.ts'

export interface ActorDetail extends ActorRow {
  /** The newest first. */
  readonly messages: readonly Message[]
  /** As the actor describes itself: JSON for each field. */
  readonly state: Readonly<Record<string, string>>
  readonly timers: Readonly<Record<string, number>>
}

export interface ActorRows {
  /** At most 10,000 are counted. */
  readonly count: number
  readonly first: readonly { readonly key: string; readonly value: string }[]
}

interface Inspected {
  readonly state: unknown
  readonly timers: readonly { readonly name: string; readonly dueInMs: number }[]
  readonly rows?: ActorRows
}

const query = z.strictObject({ node: z.string(), type: z.string(), name: z.string() })
type Query = z.output<typeof query>

const nothing: Inspected = { state: {}, timers: [] }
const shownMessages = 8
const longestState = 300

export const actor = view({
  query: query.extend({ at: z.coerce.number().nonnegative().optional() }),
  everyMs: 2_000,
  async read({ at, ...query }, { cluster, actors }): Promise<ActorDetail> {
    const { node, type, name } = query
    const all = await (at === undefined ? actors.look() : secondBefore(cluster, at).then(pastActors))
    const seen = all.find(one => one.node === node && one.id === `${type}/${name}`)
    if (seen === undefined) {
      const why = at === undefined ? 'Actor not found' : 'No activity in the preceding second'
      throw new Unreadable(404, `${why}: ${type}/${name} on ${node}.`)
    }
    const { state, timers } = at === undefined ? await inspect(cluster, query, false) : nothing
    return {
      ...rowOf(seen),
      messages: seen.last.slice(-shownMessages).reverse(),
      state: fieldsOf(state),
      timers: Object.fromEntries(timers.map(({ name, dueInMs }) => [name, Math.max(0, Math.round(dueInMs))])),
    }
  },
})

/** Read once, because reading the rows of a large actor takes its node some milliseconds. */
export const rows = view({
  query,
  async read(query, { cluster }): Promise<ActorRows> {
    const { rows } = await inspect(cluster, query, true)
    if (rows === undefined)
      throw new Unreadable(503, `The disk of ${query.node} is too busy to read the stored rows.`)
    return rows
  },
})

async function inspect(cluster: Cluster, { node, type, name }: Query, withRows: boolean): Promise<Inspected> {
  const found = await cluster.running()
  const path = `/inspect/${encodeURIComponent(type)}/${encodeURIComponent(name)}?rows=${withRows}`
  const responses = await askAll<Inspected>(
    { ...found, nodes: found.nodes.filter(({ id }) => id === node) },
    path,
  ).catch(unreadable)
  const [one] = answered(responses)
  if (one === undefined) throw new Unreadable(503, `${node} is not responding.`)
  return one.answer
}

function fieldsOf(state: unknown): Record<string, string> {
  const fields = typeof state === 'object' && state !== null && !Array.isArray(state) ? state : { state }
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => {
      const text = JSON.stringify(value) ?? ''
      return [name, text.length <= longestState ? text : `${text.slice(0, longestState)}…`]
    }),
  )
}
