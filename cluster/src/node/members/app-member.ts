/** The part that a process of an application takes in its cluster: from its start on, until it leaves for good. */
import { setTimeout as pause } from 'node:timers/promises'
import { directoryGroup } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { BadInput } from '../gateway/problem.ts'
import { currentMap } from './directory.ts'
import { mostMembers } from './next-step.ts'
import { type NodesPorts, orderNode } from './nodes.ts'
import { isQuiet } from './place.ts'
import { areWitnessesSettled } from './witnesses.ts'

const againMs = 200

export class Part {
  readonly #id: NodeId
  readonly #ports: NodesPorts
  /** Resolves when this process takes part, also if it had left for good before. */
  #returned: Promise<void> = Promise.resolve()
  #isOver = false

  constructor(id: NodeId, ports: NodesPorts) {
    this.#id = id
    this.#ports = ports
  }

  /** [ME7] Once the node is ready. */
  begin(): void {
    this.#returned = this.#return()
  }

  stop(): void {
    this.#isOver = true
  }

  async #return(): Promise<void> {
    const { node, map: known } = this.#ports
    while (!this.#isOver) {
      const { source, map } = await currentMap(node, known())
      if (source === 'directory') {
        if (map.nodes?.[this.#id]?.leaves !== true) return
        if (await this.#order(false)) return
      }
      await pause(againMs)
    }
  }

  /** [ME7] Waits for a leader of the directory. Throws `BadInput` if too few would be left. */
  async leave(): Promise<void> {
    await this.#returned
    while (!this.#isOver && !(await this.#order(true))) await pause(againMs)
  }

  /** Returns false if the directory has no leader now. */
  async #order(leaves: boolean): Promise<boolean> {
    try {
      await orderNode({ node: this.#id, leaves }, this.#ports)
      return true
    } catch (error) {
      if (error instanceof BadInput && [503, 504].includes(error.status)) return false
      throw error
    }
  }

  /** Resolves when the others have all that this process had. */
  async given(): Promise<void> {
    const hasGroup = () =>
      Object.values(this.#ports.map().groups).some(({ members }) => members.includes(this.#id))
    const isOver = async () => areWitnessesSettled(this.#ports) && (await isQuiet(this.#ports))
    while (hasGroup() || !(await isOver())) await pause(againMs)
  }

  /** The reason why this process cannot serve its application. Undefined in other clusters. */
  lacks(): string | undefined {
    const { isEverywhere, map } = this.#ports
    const data = Object.values(map().groups).find(({ group }) => group !== directoryGroup)
    if (!isEverywhere || data === undefined || data.members.includes(this.#id)) return undefined
    const { length } = data.members
    if (length === 1)
      return 'this process receives replicas once there are three processes: start another one'
    return `this process has no replicas yet: ${length} other processes have replicas, and the maximum is ${mostMembers}`
  }
}
