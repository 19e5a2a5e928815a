/** Tells every member which types this process runs, so that a new leader knows the workers at once. */

import type { WorkerProcess, WorkerType } from '@synod/cluster/node/admin/worker-messages.ts'
import { alignedDelayMs } from '@synod/runtime/protocol'
import type { Groups } from '../../data/groups/groups.ts'
import type { WorkQuery } from '../../data/groups/remote/client-protocol.ts'
import { type ServerRequest, serverAddress } from '../../data/groups/remote/server.ts'
import type { Registry } from '../../data/model/actors/registry.ts'
import type { Environment, SessionNode } from '../../data/model/environment.ts'
import { runKind } from '../../data/model/function-names.ts'

const announceIntervalMs = 3_000

export interface AnnouncerPorts {
  readonly process: WorkerProcess
  readonly node: SessionNode
  readonly groups: Groups
  readonly registry: Registry
  readonly environment: Environment
  /** Whether it runs steps. A member fires the timers of its actors in any case. */
  readonly isWorker: boolean
  /** The same as in its polls. */
  workerId(): string
  leaseMs(): number
}

/** It is independent of the polls, which pause while a timer handler runs, and which an idle member does not send. */
export class WorkerAnnouncer {
  readonly #ports: AnnouncerPorts
  #dueMs = Number.POSITIVE_INFINITY

  constructor(ports: AnnouncerPorts) {
    this.#ports = ports
  }

  /** Runs until the application ends. */
  start(): void {
    const { environment, groups } = this.#ports
    let cancel: () => void
    const tick = (): void => {
      this.#announce()
      cancel = environment.schedule(alignedDelayMs(announceIntervalMs, groups.all[0].now().wallMs), tick)
    }
    tick()
    groups.all[0].changeStream.follow({ ended: () => cancel() })
  }

  /** For a process whose event loop is blocked, and which therefore runs no timers. */
  announceIfDue(): void {
    if (this.#ports.environment.nowMs() >= this.#dueMs) this.#announce()
  }

  #announce(): void {
    const { process, node, groups, registry, environment, isWorker, workerId, leaseMs } = this.#ports
    this.#dueMs = environment.nowMs() + announceIntervalMs
    const types: WorkerType[] = [
      ...(isWorker ? [...registry.runTypes.values()] : []).map(runType => ({
        type: runType.type,
        kind: runKind(runType),
      })),
      ...Array.from(registry.actors.keys(), type => ({ type, kind: 'actor' as const })),
    ]
    const announcement = { ...process, id: workerId(), leaseMs: leaseMs(), types }
    const question: WorkQuery = { type: 'work', types: [], limit: 0, announcement }
    const message: ServerRequest = { type: 'app.question', group: groups.all[0].name, question }
    // The next announcement replaces one that is lost.
    for (const member of new Set(groups.all.flatMap(({ replica }) => replica.members)))
      void node.ask(serverAddress(member), message, announceIntervalMs)
  }
}
