/** What can be done to a node or a link: the items of their menus. */
import { blocks, type FaultOrderInput, isDown, type LinkView, type Overview } from '@synod/cli/overview'
import { useNavigate } from '@tanstack/react-router'
import type { Item } from '../../../components/menu.tsx'
import { act } from '../../../feed/index.ts'

/** Enough for a leader to hand over. */
const slowDiskMs = 200

/** The first item in the menu of a node. */
export function useDetailsItem(): (node: string) => Item {
  const navigate = useNavigate()
  return node => ({
    words: 'Show node details',
    act: () => navigate({ to: '/nodes/{-$node}', params: { node }, search: true }),
  })
}

/** The most disruptive fault is last. */
export function nodeItems(overview: Overview, node: string): readonly Item[] {
  const view = overview.nodes[node]
  const kill = item('Kill', { kind: 'kill', node })
  const restart = item('Restart', { kind: 'restart', node })
  if (view?.state === 'paused') return [item('Resume', { kind: 'resume', node }), kill]
  if (isDown(overview, node)) return [restart]
  const slow = item(`Add ${slowDiskMs} ms of disk latency`, { kind: 'slow-disk', node, delayMs: slowDiskMs })
  return [slow, item('Pause', { kind: 'pause', node }), restart, kill]
}

export function linkItems({ faults }: Overview, { between: [one, other] }: LinkView): readonly Item[] {
  const heals = Object.entries(faults).flatMap(([fault, { order, text, undo }]) => {
    if (order.kind !== 'partition' || undo === undefined) return []
    const cut = { ...order, oneWay: order.oneWay === true }
    return blocks(cut, one, other) || blocks(cut, other, one)
      ? item(`Heal ${text}`, { kind: 'end', fault })
      : []
  })
  if (heals.length > 0) return heals
  const partition = (from: string, to: string, oneWay: boolean): FaultOrderInput => {
    return { kind: 'partition', sides: [[from], [to]], oneWay }
  }
  return [
    item('Cut the link', partition(one, other, false)),
    item(`Drop messages from ${one} to ${other}`, partition(one, other, true)),
    item(`Drop messages from ${other} to ${one}`, partition(other, one, true)),
  ]
}

function item(words: string, order: FaultOrderInput): Item {
  return { words, act: () => act('POST', '/api/faults', order) }
}
