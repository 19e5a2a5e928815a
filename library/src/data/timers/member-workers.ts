/** [CN15] Lets members poll for the sagas and timers that the leader of a group does not run, as clients do. */

import type { Group, Groups } from '../groups/groups.ts'
import { type ServerRequest, serverAddress } from '../groups/remote/server.ts'
import type { Environment, SessionNode } from '../model/environment.ts'

/** Per group and type. */
const inviteIntervalMs = 3_000
/** After the latest invitation. */
const pollDurationMs = 10_000

export interface MemberWorkerPorts {
  readonly node: SessionNode
  readonly groups: Groups
  readonly environment: Environment
  /** Polls the group until `types` returns none. */
  poll(group: Group, types: () => readonly string[]): void
}

export class MemberWorkers {
  readonly #ports: MemberWorkerPorts
  readonly #invited = new Set<string>()
  #clearAtMs: number = Number.NEGATIVE_INFINITY
  /** For each group that this member polls: until when, by type. */
  readonly #polls = new Map<Group, Map<string, number>>()

  constructor(ports: MemberWorkerPorts) {
    this.#ports = ports
  }

  /** On the leader. It is repeated while a row stays due, so an invitation may be lost. */
  invite(group: Group, type: string): void {
    const { node, groups, environment } = this.#ports
    if (environment.nowMs() >= this.#clearAtMs) {
      this.#invited.clear()
      this.#clearAtMs = environment.nowMs() + inviteIntervalMs
    }
    const key = `${group.name} ${type}`
    if (this.#invited.has(key)) return
    this.#invited.add(key)
    const question = { type: 'work', types: [], limit: 0, wanted: type } as const
    const message: ServerRequest = { type: 'app.question', group: group.name, question }
    for (const member of new Set(groups.all.flatMap(({ replica }) => replica.members)))
      if (member !== group.replica.node) void node.ask(serverAddress(member), message, inviteIntervalMs)
  }

  /** On a member that runs the type. */
  accept(group: Group, type: string): void {
    const { environment, poll } = this.#ports
    const types = this.#polls.get(group) ?? new Map<string, number>()
    types.set(type, environment.nowMs() + pollDurationMs)
    if (this.#polls.has(group)) return
    this.#polls.set(group, types)
    poll(group, () => {
      for (const [name, untilMs] of types) if (untilMs <= environment.nowMs()) types.delete(name)
      if (types.size === 0) this.#polls.delete(group)
      return [...types.keys()]
    })
  }
}
