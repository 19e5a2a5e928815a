/** The nodes that do not take part, and those that do not hear each other, in words. */

import { are, listed } from '@synod/cluster/text/format.ts'
import { areLinked, inPlace, largestPart, takesPart } from '../majority.ts'
import type { NodeState, NodeView, Overview } from '../overview.ts'

type Seen = Pick<Overview, 'nodes' | 'links'>

const states: Readonly<Record<Exclude<NodeState, 'ready'> | 'lost', (count: number) => string>> = {
  killed: count => (count === 1 ? 'was killed' : 'were killed'),
  paused: count => `${are(count)} paused`,
  stopped: count => (count === 1 ? 'has exited' : 'have exited'),
  refused: () => 'cannot start',
  silent: count => (count === 1 ? 'does not respond' : 'do not respond'),
  starting: count => `${are(count)} starting`,
  lost: count => (count === 1 ? 'has lost its data' : 'have lost their data'),
}

export function downNodes(seen: Seen): [string, NodeView][] {
  return inPlace(seen.nodes).filter(([id]) => !takesPart(seen, id))
}

export interface Separation {
  /** They hear none of the others. */
  readonly cutOff: readonly string[]
  /** Other nodes that take part and do not hear each other. */
  readonly pairs: readonly (readonly [string, string])[]
}

export function separationOf(seen: Seen): Separation {
  const present = inPlace(seen.nodes)
    .map(([id]) => id)
    .filter(id => takesPart(seen, id))
  const main = largestPart(seen, { members: present })
  const cutOff = present.filter(id => !main.includes(id) && !main.some(other => areLinked(seen, id, other)))
  const others = present.filter(id => !cutOff.includes(id))
  const pairs = others.flatMap((one, at) =>
    others
      .slice(at + 1)
      .filter(other => !areLinked(seen, one, other))
      .map(other => [one, other] as const),
  )
  return { cutOff, pairs }
}

function labelOf([id, { readReplica }]: [string, NodeView]): string {
  return readReplica ? `${id} (read replica)` : id
}

/** `n1 was killed and n3 is isolated`. Empty if nothing is missing. */
export function missing(seen: Seen): string {
  const byState = Map.groupBy(downNodes(seen), ([, { state, hasLostData }]) => (hasLostData ? 'lost' : state))
  const down = [...byState].flatMap(([state, nodes]) =>
    state === 'ready' ? [] : [`${listed(nodes.map(labelOf))} ${states[state](nodes.length)}`],
  )
  const { cutOff, pairs } = separationOf(seen)
  const away = cutOff.length === 0 ? [] : [`${listed(cutOff)} ${are(cutOff.length)} isolated`]
  const deaf = pairs.map(([one, other]) => `${one} and ${other} cannot reach each other`)
  return listed([...down, ...away, ...deaf])
}
