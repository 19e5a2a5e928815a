/** Where the rules of a fault lie: an order becomes rules at the nodes that have to know it. Pure. */
import type { FaultRequest } from '../../node/admin/faults.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import type { Crash, MessageFault, Partition, SlowDisk } from './fault-requests.ts'

export type RuleOrder = MessageFault | Partition | SlowDisk | Crash

/** One rule at one node. */
export interface Placed {
  readonly node: string
  readonly rule: FaultRequest
}
/** The names that an order may use. */
export interface Names {
  readonly nodes: readonly string[]
  readonly groups: readonly string[]
}

/** Throws `Failure` if the order names a node or group that does not exist. */
export function placedRules(id: string, order: RuleOrder, names: Names): Placed[] {
  switch (order.kind) {
    case 'partition':
      return cuts(id, order, names)
    case 'slow-disk': {
      const { kind, node, ...rest } = order
      return [{ node: known('node', node, names.nodes), rule: { id, action: kind, ...defined(rest) } }]
    }
    case 'crash': {
      const { kind, node, restart, ...rest } = order
      // Groups that began later have the name of a first one, and a higher number.
      const isLater = names.groups.includes(rest.group?.replace(/\.\d+$/, '.0') ?? '')
      if (rest.group !== undefined && !isLater) known('group', rest.group, names.groups)
      return [{ node: known('node', node, names.nodes), rule: { id, action: kind, ...defined(rest) } }]
    }
    default:
      return messageRules(id, order, names)
  }
}

/** Both ends know of a cut, so neither sends messages that the other would not hear. */
function cuts(id: string, { sides, oneWay, durationMs }: Partition, { nodes }: Names): Placed[] {
  const ids = sides.map(side => side.map(name => known('node', name, nodes)))
  const named = ids.flat()
  if (new Set(named).size < named.length) throw new Failure('a node can be on one side only', exitCode.usage)
  const placed: Placed[] = []
  for (const [at, side] of ids.entries()) {
    if (oneWay && at > 0) break
    for (const from of side) {
      for (const to of ids.filter((_, other) => other !== at).flat()) {
        const rule: FaultRequest = {
          id: `${id}/${from}-${to}`,
          from,
          to,
          action: 'cut',
          ...defined({ durationMs }),
        }
        placed.push({ node: from, rule }, { node: to, rule })
      }
    }
  }
  return placed
}

/** Message rules act where messages arrive, so each message meets a rule once. */
function messageRules(id: string, { kind, ...rest }: MessageFault, { nodes }: Names): Placed[] {
  const { from, to } = rest
  if (from !== undefined) known('node', from, nodes)
  if (from !== undefined && from === to) {
    throw new Failure(
      `messages from ${from} to itself stay within the node, where faults do not apply; use two different nodes for --from and --to`,
      exitCode.usage,
    )
  }
  const receivers = to === undefined ? nodes : [known('node', to, nodes)]
  return receivers.map(node => ({ node, rule: { id, action: kind, ...defined(rest), to: node } }))
}

/** Throws `Failure` if there is no such node or group. */
export function known(what: 'node' | 'group', name: string, names: readonly string[]): string {
  if (names.includes(name)) return name
  throw new Failure(`there is no ${what} ${name}; known ${what}s: ${names.join(', ')}`, exitCode.usage)
}

export function defined<Fields extends object>(
  fields: Fields,
): { [Name in keyof Fields]: Exclude<Fields[Name], undefined> } {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined)
  return Object.fromEntries(given) as { [Name in keyof Fields]: Exclude<Fields[Name], undefined> }
}
