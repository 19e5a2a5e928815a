/** [OQ20] Waits until the local replica of a group is current. The reads of one turn of the event loop share a request. */
import { type ReadPointRequest, type ReadPointResponse, replicaAddress } from '@synod/actors'
import { keyspace } from '../model/actors/keys.ts'
import type { Environment, EventLoop, SessionNode } from '../model/environment.ts'
import type { Group } from './groups.ts'
import { type Barrier, maxQueryWaitMs } from './remote/protocol.ts'

interface Batch {
  readonly ageMs: Promise<number | undefined>
  /** The latest deadline of its reads. */
  dueAt: number
}

export class Barriers {
  readonly #node: SessionNode
  readonly #environment: Environment & EventLoop
  /** Those that have not been sent. A later read must not use an earlier request. */
  readonly #batches = new Map<string, Batch>()

  constructor(node: SessionNode, environment: Environment & EventLoop) {
    this.#node = node
    this.#environment = environment
  }

  /** Resolves to the age of the replica, or to undefined if it has not become current within `maxQueryWaitMs`. */
  pass(group: Group, barrier: Barrier, dueAt = Number.POSITIVE_INFINITY): Promise<number | undefined> {
    const { maxAgeMs, awaitsPrepared } = barrier
    // It may come from a client.
    if (typeof barrier.prefix !== 'string' || !(maxAgeMs >= 0)) return Promise.resolve(undefined)
    const prefix = awaitsPrepared === true ? '' : barrier.prefix
    const subscribes = barrier.subscribes === true
    const key = `${group.name} ${maxAgeMs} ${subscribes} ${prefix}`
    const known = this.#batches.get(key)
    if (known !== undefined) {
      known.dueAt = Math.max(known.dueAt, dueAt)
      return known.ageMs
    }
    const { promise: ageMs, resolve } = Promise.withResolvers<number | undefined>()
    const batch: Batch = { ageMs, dueAt }
    const query = { type: 'scanKeys', keyspace, prefix }
    const { defer = process.nextTick } = this.#environment
    this.#batches.set(key, batch)
    defer(() => {
      this.#batches.delete(key)
      resolve(
        this.#request(
          group,
          { type: 'replica.readPoint', query, maxAgeMs: Number(maxAgeMs), subscribes },
          batch,
        ),
      )
    })
    return ageMs
  }

  async #request(group: Group, request: ReadPointRequest, { dueAt }: Batch): Promise<number | undefined> {
    const { changeStream, replica } = group
    const { contents } = changeStream
    const timeoutMs = Math.max(1, Math.min(maxQueryWaitMs, dueAt - this.#environment.nowMs()))
    const reply = await this.#node.ask(replicaAddress(replica.node, group.name), request, timeoutMs)
    // A restart or a snapshot may have replaced the state meanwhile.
    if (reply.outcome !== 'answered' || !group.isHere || changeStream.contents !== contents) return undefined
    return (reply.result as ReadPointResponse)?.ageMs
  }
}
