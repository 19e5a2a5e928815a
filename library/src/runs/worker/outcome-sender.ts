/** Reports the jobs of chunks that have returned to the leader of their queue, with one request at a time (JB74). */
import { detached } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Groups } from '../../data/groups/groups.ts'
import type { RemoteClient } from '../../data/groups/remote/client.ts'
import type { Defer } from '../../data/model/environment.ts'
import { messageOf } from '../journal/errors.ts'
import { slotsRow } from '../queues/model/queue-actor.ts'
import { maxOutcomes } from '../queues/outcome-reports.ts'
import type { LeasedChunk } from './leased-chunk.ts'

export interface OutcomeSenderPorts {
  readonly groups: Groups
  readonly remote: RemoteClient
  readonly defer: Defer
  readonly log: Log
}

export class OutcomeSender {
  readonly #ports: OutcomeSenderPorts
  /** By queue, while its sender runs. */
  readonly #waiting = new Map<string, LeasedChunk[]>()

  constructor(ports: OutcomeSenderPorts) {
    this.#ports = ports
  }

  add(queue: string, leased: LeasedChunk): void {
    if (this.#waiting.get(queue)?.push(leased) !== undefined) return
    const waiting = [leased]
    this.#waiting.set(queue, waiting)
    detached(() => this.#ports.defer(() => void this.#send(queue, waiting)))
  }

  async #send(queue: string, waiting: LeasedChunk[]): Promise<void> {
    const { groups, remote, log } = this.#ports
    while (waiting.length > 0) {
      const taken = waiting.splice(0, maxOutcomes)
      const outcomes = taken.map(leased => leased.takeOutcome())
      const query = { type: 'work', types: [], limit: 0, completed: { queue, outcomes } } as const
      const response = await remote.round(groups.of(slotsRow(queue)), query).catch((error: unknown) => {
        log('debug', `jobs of queue ${queue} will record their own outcomes: ${messageOf(error)}`, { queue })
        return undefined
      })
      for (const [at, outcome] of outcomes.entries()) taken[at]?.onRecorded(outcome, response?.recorded?.[at])
    }
    this.#waiting.delete(queue)
  }
}
