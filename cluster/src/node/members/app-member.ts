/** The cluster membership of an application's process, from its start until it is decommissioned. */
import { setTimeout as pause } from 'node:timers/promises'
import { directoryGroup, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { HttpProblem } from '../gateway/problem.ts'
import { currentMap } from './directory.ts'
import { maxMembers } from './next-step.ts'
import { type NodesPorts, orderNode } from './nodes.ts'
import { isQuiet } from './place.ts'
import { areWitnessesSettled } from './witnesses.ts'

const retryMs = 200

export class AppMember {
  readonly #id: NodeId
  readonly #ports: NodesPorts
  readonly #isRejected: (map: ShardMap) => boolean
  /** Resolves when this process is a member, even if it was decommissioned before. */
  #rejoined: Promise<void> = Promise.resolve()
  #isStopped = false

  /** `isRejected`: whether a map shows that only an operator may readmit this process (ME24). */
  constructor(id: NodeId, ports: NodesPorts, isRejected: (map: ShardMap) => boolean = () => false) {
    this.#isRejected = isRejected
    this.#id = id
    this.#ports = ports
  }

  /** [ME7] Once the node is ready. */
  begin(): void {
    this.#rejoined = this.#rejoin()
  }

  stop(): void {
    this.#isStopped = true
  }

  async #rejoin(): Promise<void> {
    const { node, map: known } = this.#ports
    while (!this.#isStopped) {
      const { source, map } = await currentMap(node, known())
      if (source === 'directory') {
        if (map.nodes?.[this.#id]?.leaves !== true || this.#isRejected(map)) return
        if (await this.#setLeaving(false)) return
      }
      await pause(retryMs)
    }
  }

  /** [ME7] Waits for a leader of the directory. Throws `HttpProblem` if too few members would remain. */
  async leave(): Promise<void> {
    await this.#rejoined
    while (!this.#isStopped && !(await this.#setLeaving(true))) await pause(retryMs)
  }

  /** Returns false if the directory has no leader now. */
  async #setLeaving(leaves: boolean): Promise<boolean> {
    try {
      await orderNode({ node: this.#id, leaves }, this.#ports)
      return true
    } catch (error) {
      if (error instanceof HttpProblem && [503, 504].includes(error.status)) return false
      throw error
    }
  }

  /** Resolves when all replicas of this process have moved to other members. */
  async whenDrained(): Promise<void> {
    const hasGroup = () =>
      Object.values(this.#ports.map().groups).some(({ members }) => members.includes(this.#id))
    const isSettled = async () => areWitnessesSettled(this.#ports) && (await isQuiet(this.#ports))
    while (hasGroup() || !(await isSettled())) await pause(retryMs)
  }

  /** The reason why this process cannot serve its application. Undefined in other clusters. */
  notReadyReason(): string | undefined {
    const { isEverywhere, map } = this.#ports
    const data = Object.values(map().groups).find(({ group }) => group !== directoryGroup)
    if (!isEverywhere || data === undefined || data.members.includes(this.#id)) return undefined
    const { length } = data.members
    if (length === 1)
      return 'this process receives replicas once there are three processes: start another one'
    return `this process has no replicas yet: ${length} other processes have replicas, and the maximum is ${maxMembers}`
  }
}
