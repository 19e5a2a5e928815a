/** Finds wrong wall clocks from the offsets that nodes measure (`synod_link_clock_offset_seconds`). */

import { duration } from '@synod/cluster/text/format.ts'
import type { ClockOffset, LinkStatus } from '@synod/runtime/host'
import { answered, type NodeAnswer } from '../admin-client/ask-nodes.ts'

interface Clock extends ClockOffset {
  readonly id: string
}

/** A smaller difference confuses nobody who reads two logs side by side. */
const apartMs = 1_000

/** One line for each clock that differs from most; none if all agree. */
export function clocksApart(responses: readonly NodeAnswer<readonly LinkStatus[]>[]): string[] {
  const clocks = seenBy(responses)
  const usual = usualOf(clocks)
  if (usual === undefined) return []
  const isMajority = 2 * besides(usual, clocks) > clocks.length
  return clocks
    .filter(one => areApart(one, usual))
    .map(one => `${compared(one, usual, isMajority)}; ${advice}`)
}

/** The clock that the most others agree with. */
function usualOf(clocks: readonly Clock[]): Clock | undefined {
  return clocks.reduce<Clock | undefined>(
    (best, one) => (best === undefined || besides(one, clocks) > besides(best, clocks) ? one : best),
    undefined,
  )
}

function besides(one: Clock, clocks: readonly Clock[]): number {
  return clocks.filter(other => !areApart(one, other)).length
}

const advice = 'enable NTP: sudo timedatectl set-ntp true'

function compared(one: Clock, usual: Clock, isMajority: boolean): string {
  const aheadMs = one.offsetMs - usual.offsetMs
  const by = `${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead' : 'behind'}`
  return isMajority ? `${one.id} is ${by}` : `${one.id} is ${by} of ${usual.id}, and one of them is wrong`
}

/** The clocks as seen by the node that hears the most others, relative to its own. */
function seenBy(responses: readonly NodeAnswer<readonly LinkStatus[]>[]): readonly Clock[] {
  const views = answered(responses).map(({ id, answer }) => [
    { id, offsetMs: 0, errorMs: 0 },
    ...answer.flatMap(({ peer, clock }) => (clock === undefined ? [] : [{ id: peer, ...clock }])),
  ])
  return views.sort((one, other) => other.length - one.length)[0] ?? []
}

function areApart(one: Clock, other: Clock): boolean {
  return Math.abs(one.offsetMs - other.offsetMs) > apartMs + one.errorMs + other.errorMs
}
