/** Decides when nodes have been unequal for long enough, and then takes one step after the other (SPEC.md, BL5). */
import type { GroupConfig, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { changeMap } from '../members/directory.ts'
import { movesOf, rebalanceStepText } from './apply-plan.ts'
import { allHaveAll, judge, setMode } from './balance.ts'
import type { RebalanceStep } from './plan.ts'
import { newGroup, type ShardsPorts, stayingNodes } from './ports.ts'

export interface BalancerPorts extends ShardsPorts {
  /** Whether groups are about to get other members. */
  readonly hasPlan: () => boolean
  /** Resolves when the node leads the group. */
  readonly lead: (group: string, node: NodeId) => Promise<unknown>
  readonly note: (name: string, attributes: Readonly<Record<string, string>>) => void
}

export const balancing = {
  lookEveryMs: 60_000,
  patienceMs: 600_000,
  /** After a change of the map or of a leader, changes are counted from the start. */
  settleMs: 3_000,
  /** Then the nodes have to be unequal for long again. */
  maxShifts: 64,
} as const

export class Balancer {
  readonly #ports: BalancerPorts
  #epoch = 0
  #lookAtMs = 0
  /** Since when each look has found something to do. */
  #sinceMs: number | undefined
  #shifts = 0

  constructor(ports: BalancerPorts) {
    this.#ports = ports
  }

  /** Called often while this node leads the directory, and no shard moves. Rejects if a step fails. */
  async look(map: ShardMap): Promise<void> {
    const nowMs = performance.now()
    const isAsked = map.balance === 'now'
    if (map.epoch !== this.#epoch) {
      this.#epoch = map.epoch
      this.#lookAtMs = nowMs + (isAsked || this.#shifts > 0 ? balancing.settleMs : balancing.lookEveryMs)
    }
    if (map.balance === 'off') this.forget()
    if (map.balance === 'off' || nowMs < this.#lookAtMs || !this.#isCalm(map)) return
    this.#lookAtMs = nowMs + (isAsked ? balancing.settleMs : balancing.lookEveryMs)
    const isFirst = isAsked && this.#shifts === 0
    const sizes = allHaveAll(map, stayingNodes(map, this.#ports).length)
      ? 'none'
      : isFirst
        ? 'fresh'
        : 'known'
    const { step: next } = judge(await this.#ports.surveyor.survey(map, sizes), this.#ports)
    if (next === undefined || this.#shifts >= balancing.maxShifts) {
      this.forget()
      if (isAsked) await setMode('on', this.#ports, 'now')
      return
    }
    this.#sinceMs ??= nowMs
    if (!isAsked && nowMs - this.#sinceMs < balancing.patienceMs) return
    this.#shifts++
    this.#ports.note('balances', { step: rebalanceStepText(map, next) })
    await this.#take(map, next)
    this.#lookAtMs = performance.now() + balancing.settleMs
  }

  /** Also when another node leads the directory. */
  forget(): void {
    this.#sinceMs = undefined
    this.#shifts = 0
  }

  /** A node that is away has no work, and must not get more for that. */
  #isCalm(map: ShardMap): boolean {
    const { clusterVersion, hasPlan } = this.#ports
    return !hasPlan() && stayingNodes(map, this.#ports).every(node => clusterVersion.incarnations().has(node))
  }

  async #take(map: ShardMap, next: RebalanceStep): Promise<void> {
    if (next.type === 'lead') {
      await this.#ports.lead(next.group, next.node)
      return
    }
    const { parts, to } = next
    const like = parts[0]?.group ?? ''
    const target =
      typeof to === 'string' ? (map.groups[to] as GroupConfig) : newGroup(map, like, to, this.#ports)
    const groups = typeof to === 'string' ? {} : { [target.group]: target }
    const change = { ...movesOf(map, parts, target.group), groups }
    await changeMap(this.#ports.node, map, ({ epoch }) => (epoch === map.epoch ? change : undefined))
  }
}
