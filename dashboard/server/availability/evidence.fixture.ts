/** The event logs of three nodes with one group, which n1 leads from the second second. */
import { clusterHistoryOf, EventLogCache, type EventLogNote } from '@synod/cluster/recording'
import { NodeActivity } from './activity.ts'
import type { Evidence } from './evidence.ts'

type Attributes = EventLogNote['attributes']
export const ids = ['n1', 'n2', 'n3']

/** Times are in seconds. `n1b` is a later process of `n1`. */
export function note(process: string, at: number, name: string, attributes: Attributes = {}): EventLogNote {
  return {
    id: `${process} ${at} ${name}`,
    node: process.slice(0, 2),
    process,
    actor: '',
    atMs: at * 1_000,
    name,
    attributes,
  }
}
export const launcher = (actor: string, at: number, name: string, attributes = {}) => ({
  ...note('', at, name, attributes),
  actor,
})
export const runs = (process: string, from: number, to: number, attributes: Attributes = {}) =>
  Array.from({ length: to - from + 1 }, (_, index) => note(process, from + index, 'second', attributes))
export const leads = (process: string, at: number) =>
  note(process, at, 'leads', { group: 'kv.0', ballot: at })
export const restarts = (id: string, at: number) => [
  note(`${id}b`, at, 'takes part'),
  ...runs(`${id}b`, at + 1, 100),
]
export const healthy = (...nodes: string[]) => nodes.flatMap(id => runs(id, 1, 100))

export function evidenceOf(
  parts: readonly (EventLogNote | EventLogNote[])[],
  changes: Partial<Evidence> = {},
): Evidence {
  const { nowMs = 100_000 } = changes
  const notes = [leads('n1', 2), ...parts.flat()]
    .filter(({ atMs }) => atMs <= nowMs)
    .sort((one, other) => one.atMs - other.atMs)
  const memory = new EventLogCache()
  memory.take(notes)
  const activity = new Map(ids.map(id => [id, new NodeActivity()]))
  // A log may be read twice.
  for (const one of [...notes, ...notes]) activity.get(one.node)?.take(one)
  const nodes = { n1: true, n2: true, n3: true }
  return {
    nowMs,
    past: clusterHistoryOf(memory.notes(), nowMs),
    horizonMs: 0,
    activity,
    groups: { 'kv.0': ids },
    nodes,
    ...changes,
  }
}
