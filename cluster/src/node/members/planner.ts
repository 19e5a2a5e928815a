/** Takes the steps of the plan (next-step.ts), one at a time, on the node that leads the directory. */
import type { ShardMap } from '@synod/actors'
import { type AlignedInterval, alignedInterval } from '@synod/runtime/host'
import { errorMessage, type NodeId } from '@synod/runtime/protocol'
import type { Log } from '../logging/log.ts'
import type { PlanStatus } from '../status/node-status.ts'
import { hasMembershipChanged } from './map-cache.ts'
import { type NodeFacts, nextStep, type Step, stepsLeft } from './next-step.ts'

export interface PlannerPorts {
  /** Whether this node leads the directory. */
  leads(): boolean
  map(): ShardMap
  /** All nodes. */
  nodes(): readonly NodeId[]
  isAble(node: NodeId): boolean
  /** The members that a group should have. */
  replicas(group: string): number
  /** Whether the last change of members is over in all groups. */
  isQuiet(): Promise<boolean>
  /** Rejects if the group could not change its members now. */
  take(step: Step): Promise<void>
  /** Once every group is in its place: whom restarting nodes ask follows (ME6). */
  changeWitnesses(): Promise<void>
  /** Tells the map to nodes that missed it, and to those with an emptied disk. They may not know where to ask. */
  tellLate(): void
  /** Called on every node, to start and stop its read replicas (RR6). */
  track?(mayReceiveGroups: () => boolean): void
  readonly log: Log
}

export const lookEveryMs = 200

export class Planner {
  readonly #ports: PlannerPorts
  readonly #timer: AlignedInterval
  #isBusy = false
  /** Since the last good step. One alone is no news: the directory may just have changed its leader. */
  #failures = 0
  #problem = ''

  constructor(ports: PlannerPorts) {
    this.#ports = ports
    this.#timer = alignedInterval(() => void this.#look(), lookEveryMs)
  }

  stop(): void {
    this.#timer.stop()
  }

  /** What is still to be done, by any node's knowledge. */
  next(): Step | undefined {
    // As long as nobody joined or leaves, the operator's own places stay as they are.
    if (!hasMembershipChanged(this.#ports.map())) return undefined
    return nextStep(this.#ports.map(), this.#facts(), this.#ports.replicas)
  }

  /** For people who watch. Undefined if nobody joined or left, or if another node leads the directory. */
  now(): PlanStatus | undefined {
    const { map, leads, replicas } = this.#ports
    if (!hasMembershipChanged(map()) || !leads()) return undefined
    const steps = stepsLeft(map(), this.#facts(), replicas)
    const [next] = steps
    return {
      left: steps.length,
      ...(next && { next }),
      ...(next && this.#failures > 1 && { problem: this.#problem }),
    }
  }

  #facts(): readonly NodeFacts[] {
    const { map, nodes, isAble } = this.#ports
    const present = map().nodes
    return nodes()
      .filter(id => !present?.[id]?.readReplica)
      .map(id => ({ id, isAble: isAble(id), leaves: present?.[id]?.leaves === true }))
  }

  async #look(): Promise<void> {
    const { leads, isQuiet, take, changeWitnesses, tellLate, log } = this.#ports
    this.#ports.track?.(() => this.next() !== undefined)
    if (this.#isBusy || !leads()) return
    tellLate()
    const step = this.next()
    this.#isBusy = true
    try {
      if (step === undefined) await changeWitnesses()
      else if (await isQuiet()) {
        log('info', 'moving a replication group', { group: step.group, members: step.members.join(' ') })
        await take(step)
        this.#failures = 0
      }
    } catch (error) {
      this.#failures++
      this.#problem = errorMessage(error)
      log('warn', 'a membership change failed', { group: step?.group, err: error })
    } finally {
      this.#isBusy = false
    }
  }
}
