/** [IK3, IK4, IK6] Keeps the records of an application within their limits, without forgetting a key. */

import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Group, Groups } from '../groups/groups.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { ClusterTime } from '../model/environment.ts'
import type { Pool } from '../replica/run-entries.ts'
import { CapacityExceeded, type IdempotencyLimits, type RecordSettings } from './model/records.ts'

export interface RetentionPorts {
  readonly groups: Groups
  /** In a client, they change when the members are deployed. */
  readonly limits: IdempotencyLimits
  readonly log: Log
  expireResult(row: string): Promise<unknown>
}

const maxConcurrentExpiries = 64

export class Retention implements RecordSettings {
  /** Since this process started. */
  readonly counters = { rejectedKeys: 0, expiredEarly: { results: 0, failures: 0 } }
  readonly #ports: RetentionPorts
  readonly #trimming = new Set<Group>()
  #order = 0

  constructor(ports: RetentionPorts) {
    this.#ports = ports
  }

  get retentionMs(): number {
    return this.#ports.limits.retentionMs
  }

  get hasDefaultRetention(): boolean {
    return this.#ports.limits.hasDefaultRetention === true
  }

  /** Each group's share of the limits. */
  get perGroup(): { readonly maxKeys: number; readonly maxBytes: Readonly<Record<Pool, number>> } {
    const { maxKeys, maxResultBytes, maxFailedBytes } = this.#ports.limits
    const { length } = this.#ports.groups.all
    return {
      maxKeys: Math.ceil(maxKeys / length),
      maxBytes: { results: maxResultBytes / length, failures: maxFailedBytes / length },
    }
  }

  now(type: string, key: string): ClusterTime {
    return this.#ports.groups.of(rowKey(type, key)).now()
  }

  nowMs(type: string, key: string): number {
    return Math.floor(this.now(type, key).earliestMs)
  }

  wallMs(type: string, key: string): number | undefined {
    const { wallMs } = this.now(type, key)
    return Number.isFinite(wallMs) ? Math.floor(wallMs) : undefined
  }

  order(wallMs: number, count = 1): number {
    // Values beyond this millisecond would put the steps behind those that other processes start later.
    const first = Math.max(this.#order + 1, wallMs * 1_000 - Math.max(0, count - 1_000))
    this.#order = first + count - 1
    return first
  }

  hasCapacity(group: Group): boolean {
    return group.keyCount < this.perGroup.maxKeys
  }

  requireCapacity(type: string, key: string): void {
    const group = this.#ports.groups.of(rowKey(type, key))
    if (this.hasCapacity(group)) return
    this.counters.rejectedKeys += 1
    throw new CapacityExceeded(
      `group ${group.name} has reached its limit of ${this.perGroup.maxKeys} idempotency keys; no changes were applied. ` +
        'Retry when keys have expired, or raise idempotency.maxKeys',
    )
  }

  /** Expires the group's excess results and failed runs. Its leader calls this regularly. Never rejects. */
  async trim(group: Group): Promise<void> {
    if (this.#trimming.has(group)) return
    this.#trimming.add(group)
    try {
      // In turns, so that a pool under constant pressure does not starve the other.
      for (let previous: readonly string[] = []; ; ) {
        const rows = [
          ...(await this.#expireExcess(group, 'results', previous)),
          ...(await this.#expireExcess(group, 'failures', previous)),
        ]
        if (rows.every(row => previous.includes(row))) return
        previous = rows
      }
    } catch (error) {
      this.#ports.log('warn', 'stored results could not be expired, and will be retried', { err: error })
    } finally {
      this.#trimming.delete(group)
    }
  }

  /** Resolves to the next excess rows of a pool. It skips the `previous` ones, whose expiry this replica has not applied yet. */
  async #expireExcess(group: Group, pool: Pool, previous: readonly string[]): Promise<string[]> {
    const rows = group.records.excess(pool, this.perGroup.maxBytes[pool], maxConcurrentExpiries)
    const fresh = rows.filter(row => !previous.includes(row))
    await Promise.all(fresh.map(this.#ports.expireResult))
    this.counters.expiredEarly[pool] += fresh.length
    return rows
  }
}
