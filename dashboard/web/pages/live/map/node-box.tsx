/** A node: its state, and the groups that it leads or follows. Its menu opens its page, or injects a fault. */
import { isAside, isDown, type NodeView, type Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { GroupDot, type Role } from '../../../components/groups.tsx'
import { Menu } from '../../../components/menu.tsx'
import { counted, digits, wholeSeconds } from '../../../components/numbers.ts'
import { useWhyNoFault } from '../../../feed/access.ts'
import { useSmoothed } from '../../../hooks/smoothed.ts'
import { compactSize, type Point, type Size } from './geometry.ts'
import { nodeItems, useDetailsItem } from './items.ts'

/** Room for `directory` and `no leader`. */
const width = 168
/** Between two nodes side by side, so that their link can be seen. */
const minGap = 16
const maxGroups = 5

/** `isSmall`: only the groups that the node leads are listed. */
export function nodeSize({ groups, replicaSets = {} }: Overview, isSmall: boolean, area: Size): Size {
  if (isSmall) return compactSize(area)
  const lines = Object.keys(groups).length + Object.keys(replicaSets).length
  return {
    width: Math.min(width, Math.floor((area.width - minGap) / 2)),
    height: 54 + 16 * Math.max(2, Math.min(lines, maxGroups)),
  }
}

interface NodeProps {
  readonly overview: Overview
  readonly id: string
}

interface Props extends NodeProps {
  readonly at: Point
  readonly size: Size
  readonly isSmall: boolean
}

export function NodeBox({ overview, id, at, size, isSmall }: Props): ReactNode {
  const detailsOf = useDetailsItem()
  const why = useWhyNoFault(overview.faultsAllowed)
  const node = overview.nodes[id]
  if (node === undefined) return null
  const down = isDown(overview, id)
  return (
    <Menu
      label={`Node ${id}, ${node.state}`}
      primary={detailsOf(id)}
      items={nodeItems(overview, id)}
      why={why}
      style={{ left: at.x - size.width / 2, top: at.y - size.height / 2, ...size }}
      className={`absolute flex flex-col rounded-node border-[1.5px] bg-paper text-left hover:bg-wash ${
        isAside(node) ? 'border-ink3 border-dashed' : down ? 'border-bad border-dashed' : 'border-ink'
      }`}
    >
      <span className="flex w-full flex-wrap items-baseline justify-between gap-x-1 whitespace-nowrap px-2.5 pt-1.5">
        <span className="truncate font-semibold text-figure">{id}</span>
        <Condition overview={overview} id={id} {...(!isSmall && { healthy: null })} />
      </span>
      {down ? (
        <Down node={node} overview={overview} isSmall={isSmall} />
      ) : node.readReplica ? (
        <>
          <span className="px-2.5 text-ink2 leading-4">
            read replica
            <br />
            lag{' '}
            {node.readReplica.lagMs === undefined
              ? 'unknown'
              : `${(node.readReplica.lagMs / 1_000).toFixed(1)} s`}
          </span>
          {!isSmall && <Clients node={node} />}
        </>
      ) : isSmall ? (
        <LedGroups overview={overview} id={id} />
      ) : (
        <>
          <Groups overview={overview} id={id} />
          <Clients node={node} />
        </>
      )}
    </Menu>
  )
}

/** How many others a node should hear. */
function othersIn({ nodes }: Overview): number {
  return Object.values(nodes).filter(node => !isAside(node)).length - 1
}

const changes = { joins: 'joining', leaves: 'draining', left: 'removed' } as const
const slowLabels = { disk: 'slow disk', 'event loop': 'slow loop' } as const

interface ConditionProps extends NodeProps {
  /** Shown if nothing is wrong. Default: the request rate. */
  readonly healthy?: ReactNode
}

/** The worst that is true of the node. */
export function Condition({ overview, id, healthy }: ConditionProps): ReactNode {
  const node = overview.nodes[id]
  if (node === undefined) return null
  const others = othersIn(overview)
  const { state, hears, slowSinceMs, slowCause, slowReason, behindSinceMs, change } = node
  if (change !== undefined && (isAside(node) || state === 'ready'))
    return <span className="text-ink2">{changes[change]}</span>
  if (state !== 'ready')
    return (
      <span className={isDown(overview, id) ? 'text-bad' : 'text-warntext'}>
        {state === 'silent' ? 'no response' : state}
      </span>
    )
  const hasRunningPeer = Object.keys(overview.nodes).some(other => other !== id && !isDown(overview, other))
  if (others > 0 && hears === 0 && hasRunningPeer) return <span className="text-bad">isolated</span>
  if (hears < others)
    return (
      <span
        className="text-warntext"
        title={`${hears} of ${others} peers reachable`}
      >{`${hears} of ${others} peers`}</span>
    )
  if (slowSinceMs !== undefined)
    return (
      <span className="text-warntext" title={slowReason}>
        {slowCause === undefined ? 'slow' : slowLabels[slowCause]}
      </span>
    )
  if (behindSinceMs !== undefined) return <span className="text-warntext">lagging</span>
  return healthy === undefined ? <Clients node={node} isShort /> : healthy
}

/** What its clients got in the last second: the two worst figures, or one if `isShort`. The tooltip has all. */
function Clients({
  node,
  isShort = false,
}: {
  readonly node: NodeView
  readonly isShort?: boolean
}): ReactNode {
  const { overloaded = 0, unavailable = 0, unknown = 0, late = 0 } = node.clients ?? {}
  const served = useSmoothed(node.clients?.served ?? 0)
  const refused = overloaded + unavailable + unknown
  const parts = [
    refused > 0 && (
      <span key="refused" className="font-semibold text-bad">
        {digits(refused)} failed
      </span>
    ),
    late > 0 && (
      <span key="late" className="text-warntext">
        {digits(late)} pending
      </span>
    ),
    <span key="served">{digits(served)} req/s</span>,
  ].filter(part => part !== false)
  if (isShort) return parts[0]
  return (
    <span
      className="mt-auto flex justify-between gap-1 overflow-hidden whitespace-nowrap px-2.5 pb-1 text-ink2"
      title={whyRefused(node)}
    >
      {parts.slice(0, 2).toReversed()}
    </span>
  )
}

function whyRefused({ clients = {} }: NodeView): string {
  const { served = 0, overloaded = 0, unavailable = 0, unknown = 0, late = 0 } = clients
  return [
    `${served}/s served`,
    ...(overloaded > 0 ? [`${overloaded}/s rejected: overloaded (503)`] : []),
    ...(unavailable > 0
      ? [`${unavailable}/s rejected: no leader, no quorum or no free space (503, 507)`]
      : []),
    ...(unknown > 0 ? [`${unknown}/s with an unknown outcome (504)`] : []),
    ...(late > 0 ? [`${late} pending for more than 1 s`] : []),
  ].join('\n')
}

function Down({
  node: { sinceMs, state },
  overview: { atMs, nodes },
  isSmall,
}: {
  readonly node: NodeView
  readonly overview: Overview
  readonly isSmall: boolean
}): ReactNode {
  const since = sinceMs === undefined ? '' : ` for ${wholeSeconds(atMs - sinceMs)}`
  // If no node responds, the dashboard may be the one that is cut off.
  const isUnconfirmed = state === 'silent' && !Object.values(nodes).some(other => other.state === 'ready')
  const words = `${state === 'paused' ? 'paused' : isUnconfirmed ? 'silent' : 'down'}${since}`
  if (isSmall) return <span className="px-2.5">{words}</span>
  return (
    <span className="hatched m-1.5 flex flex-1 items-center justify-center">
      <span className="bg-paper px-2 py-0.5">{words}</span>
    </span>
  )
}

export interface Part {
  readonly name: string
  readonly place: number
  readonly role: Role
  readonly words: string
}

/** What the node does for groups, and for keys without a leader. */
export function partsOf({ nodes, groups, replicaSets = {} }: Overview, id: string): readonly Part[] {
  const led = Object.entries(groups).flatMap(([name, { place, members, leader }]): Part[] => {
    if (nodes[id]?.readReplica) return [{ name, place, role: 'follows', words: 'read replica' }]
    if (!members.includes(id)) return []
    if (leader === id) return [{ name, place, role: 'leads', words: 'leader' }]
    return [{ name, place, role: 'follows', words: leader === undefined ? 'no leader' : '' }]
  })
  const voted = Object.entries(replicaSets).flatMap(([name, { place, members }]): Part[] => {
    const own = members[id]
    if (own === undefined) return []
    const weight = own.votes === 1 ? '' : counted(own.votes, 'vote')
    return [{ name, place, role: 'votes', words: own.recovering ? 'recovering' : weight }]
  })
  return [...led, ...voted].sort((one, other) => one.place - other.place)
}

const compactLines = 2

function LedGroups({ overview, id }: NodeProps): ReactNode {
  const all = partsOf(overview, id)
  const led = all.filter(({ role }) => role === 'leads')
  const shown = led.length > compactLines ? led.slice(0, compactLines - 1) : led
  return (
    <span className="@container flex w-full flex-col px-2.5 leading-4">
      {shown.map(({ name, place }) => (
        <span key={name} className="flex items-center gap-1.5">
          <GroupDot place={place} />
          <span className="truncate font-semibold">{name}</span>
          <span className="ml-auto text-ink2 @max-[120px]:hidden">leader</span>
        </span>
      ))}
      {shown.length < compactLines && (
        <span className="text-ink2">
          {led.length > shown.length
            ? `and ${led.length - shown.length} more`
            : counted(all.length, 'replica')}
        </span>
      )}
    </span>
  )
}

function Groups({ overview, id }: NodeProps): ReactNode {
  const all = partsOf(overview, id)
  const isCrowded = all.length > maxGroups
  // If not all have room, what the node leads says more than what it follows.
  const own = isCrowded
    ? all.toSorted((one, other) => Number(other.role === 'leads') - Number(one.role === 'leads'))
    : all
  const shown = isCrowded ? own.slice(0, maxGroups - 1) : own
  return (
    <span className="flex flex-col px-2.5 pt-0.5">
      {shown.map(({ name, place, role, words }) => (
        <span key={name} className="flex h-4 w-full items-center gap-2">
          <GroupDot place={place} role={role} />
          <span className={`truncate ${role === 'leads' ? 'font-semibold' : 'text-ink2'}`}>{name}</span>
          <span className="ml-auto whitespace-nowrap text-ink2">{words}</span>
        </span>
      ))}
      {own.length > shown.length && <span className="text-ink3">and {own.length - shown.length} more</span>}
    </span>
  )
}
