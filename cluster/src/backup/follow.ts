/** Follows the logs of all groups, for the moments after a backup (SPEC.md, BU9 and BU11). */
import { crc32 } from 'node:zlib'
import { encodeBatch, type GroupConfig, type GroupLog } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import { cutThrough } from './collect.ts'
import type { Position, Positions } from './format.ts'
import { type Asking, askForData, maxTries, pauseMs } from './requests.ts'

/** Few enough that no request has to wait while a member reads them. */
const slotsAtOnce = 64

/** The logs cannot be followed from there. Only a new backup helps. */
export class RangeEnded extends Failure {}

/** Batches that a group has chosen, from `slot` on. */
export interface Chosen {
  readonly group: string
  readonly slot: number
  readonly values: readonly Uint8Array[]
}

/** The last of its slots. */
export function endOf({ slot, values }: Chosen): Position {
  return [slot + values.length - 1, crc32(values.at(-1) ?? Buffer.alloc(0))]
}

/**
 * What a group has chosen after a slot, and up to another one, if that is given. Throws `RangeEnded` if no member has the
 * slots any more, and `Failure` if nobody tells them now.
 */
export async function* chosenAfter(
  asker: Asking,
  { group, members }: GroupConfig,
  slot: number,
  to?: number,
): AsyncGenerator<Chosen> {
  const lacking = new Set<NodeId>()
  const local = Math.max(0, members.indexOf(asker.localNode as NodeId))
  for (let next = slot + 1, tries = 0; to === undefined || next <= to; ) {
    const node = members[(local + tries) % members.length] as NodeId
    const last = Math.min(to ?? Number.POSITIVE_INFINITY, next + slotsAtOnce - 1)
    const query = { type: 'group.log', from: next, to: last } as const
    const log = await askForData<GroupLog>(asker, node, group, query)
    const has = log !== undefined && log.base < next
    const found = has ? log.slots.filter(one => one.chosen) : []
    if (found.length > 0) {
      yield { group, slot: next, values: found.map(encodeBatch) }
      next += found.length
      tries = 0
      lacking.clear()
      continue
    }
    if (has && to === undefined) return
    if (log !== undefined && !has) lacking.add(node)
    if (lacking.size === members.length || ++tries >= maxTries) {
      if (lacking.size > 0) throw new RangeEnded(`${group} no longer retains log slot ${next}`)
      throw new Failure(`${group}: no member returned log slot ${next}`)
    }
    // Another member may know it already.
    if (tries % members.length === 0) await asker.outside.sleep(pauseMs)
  }
}

/** Where all groups are at one consistent cut. */
export async function positionsNow(asker: Asking, groups: readonly GroupConfig[]): Promise<Positions> {
  const slots = await cutThrough(asker, groups)
  return Object.fromEntries(
    await Promise.all(
      groups.map(async (group, at) => [group.group, await positionAt(asker, group, slots[at] ?? 0)] as const),
    ),
  )
}

/** Whether all groups have passed these positions, and their logs still show it. */
export async function isHistory(
  asker: Asking,
  groups: readonly GroupConfig[],
  positions: Positions,
): Promise<boolean> {
  const now = await cutThrough(asker, groups)
  const passed = groups.map(async (group, at) => {
    const [slot, sum] = positions[group.group] ?? [0, 0]
    return slot <= (now[at] ?? 0) && (await positionAt(asker, group, slot))[1] === sum
  })
  try {
    return (await Promise.all(passed)).every(Boolean)
  } catch (error) {
    if (error instanceof RangeEnded) return false
    throw error
  }
}

export async function positionAt(asker: Asking, group: GroupConfig, slot: number): Promise<Position> {
  if (slot === 0) return [0, 0]
  let position: Position = [slot, 0]
  for await (const chosen of chosenAfter(asker, group, slot - 1, slot)) position = endOf(chosen)
  return position
}
