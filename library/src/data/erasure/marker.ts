/** [ER9, ER10] One eraser's access to the marker of its tenant. Each write is conditional on the version last read. */
import { type Operation, placement } from '@synod/actors'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import {
  type Attempt,
  type Committer,
  type Found,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { isStorageFull } from '../budget/storage-pause.ts'
import { type Group, type Groups, nowhereIn } from '../groups/groups.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import { type ErasureRow, erasureKey, isPurgeNotice, purgeNoticeKey } from './model/marker-format.ts'

export interface MarkerPorts {
  readonly store: Store
  readonly groups: Groups
  readonly log: Log
  clusterId(): string | undefined
}

/** Another process has ended the erasure that this one was working on. */
export class Superseded extends Error {}

/** A commit across groups has timed out. It may still take effect, but it is conditional on the marker. */
class Stalled extends Error {}

type MarkerState = ErasureRow['state']

/** The lease doubles with each resumption, so that a blocked erasure backs off. */
const leaseMs = { first: 10_000, max: 60_000 } as const
const renewIntervalMs = 3_000
/** How long the end of an erasure waits for the other groups. It doubles like the lease. */
const firstStallMs = 2_000

export class ErasureMarker {
  readonly #ports: MarkerPorts
  readonly #key: string
  readonly #group: Group
  /** That of the first marker that this eraser read or wrote. */
  #id: string | undefined
  #row: ErasureRow | undefined
  #version = 0
  #writtenMs: number | undefined
  #isStorageFull = false
  #hasStalled = false

  constructor(ports: MarkerPorts, prefix: string) {
    this.#ports = ports
    this.#key = erasureKey(prefix)
    this.#group = ports.groups.of(prefix)
  }

  /** As last read or written. */
  get state(): MarkerState | undefined {
    return this.#row?.state
  }

  /** Whether a member would delete further rows. */
  get isPending(): boolean {
    return this.state?.phase === 'cancelling' || this.state?.phase === 'deleting'
  }

  get isDue(): boolean {
    return this.#row !== undefined && this.#row.timers.resume <= this.#group.now().earliestMs
  }

  /** Whether this eraser has written the marker, and so renews its lease. */
  get isHeld(): boolean {
    return this.#writtenMs !== undefined
  }

  /** Throws `Superseded`. */
  async read(caller: Caller): Promise<void> {
    const [found] = await this.#ports.store.readRows([{ keyspace, key: this.#key }], caller)
    this.observe(found)
  }

  /** Accepts the result of a linearizable read. Throws `Superseded`. */
  observe(found: Found | undefined): void {
    this.#version = found?.version ?? 0
    this.#row = this.#version === 0 ? undefined : (found?.value as ErasureRow)
    this.#id ??= this.state?.id
    if (this.#id !== this.state?.id) throw new Superseded()
  }

  /** Creates or updates the marker, and renews its lease. */
  put(changes: Partial<MarkerState>): Operation[] {
    const target = { keyspace, key: this.#key, version: this.#version }
    if (this.#isStorageFull) return [{ op: 'check', ...target }]
    return [{ op: 'put', ...target, value: this.#rowWith(changes) }]
  }

  #rowWith(changes: Partial<MarkerState>): ErasureRow {
    const { store, clusterId } = this.#ports
    const state: MarkerState = {
      ...(this.state ?? {
        id: store.environment.unique(),
        phase: 'cancelling',
        cancelSagas: false,
        resumptions: 0,
      }),
      ...changes,
      clusterId: clusterId() ?? '',
    }
    const durationMs = Math.min(leaseMs.first * 2 ** state.resumptions, leaseMs.max)
    return { state, timers: { resume: Math.ceil(this.#group.now().latestMs) + durationMs } }
  }

  /** For an erasure that has deleted no row. */
  withdraw(): Operation[] {
    return this.state === undefined
      ? []
      : [{ op: 'delete', keyspace, key: this.#key, version: this.#version }]
  }

  /** [PG1] Ends the erasure, and requests a purge. Transactions across groups leave a tenant's data in any group. */
  delete(): Operation[] {
    const { groups } = this.#ports
    const erases = placement(this.#key)
    const deletion: Operation = { op: 'delete', keyspace, key: this.#key, version: this.#version, erases }
    if (this.#hasStalled) return this.#postpone(deletion)
    // Each tenant has its own key, so that concurrent erasures do not wait for each other's locks.
    const unusedKey = (group: Group): string => `${nowhereIn(group, groups).key}/${erases}`
    const others = groups.all.filter(group => group !== this.#group)
    return [
      deletion,
      ...others.map((group): Operation => ({ op: 'delete', keyspace, key: unusedKey(group), erases })),
    ]
  }

  /** [PG8] Leaves a notice, whose timer makes a member try the other groups again. */
  #postpone(deletion: Operation): Operation[] {
    if (isPurgeNotice(this.#key)) return this.put({ resumptions: (this.state?.resumptions ?? 0) + 1 })
    const value = this.#rowWith({ phase: 'emptied', resumptions: 0 })
    const key = purgeNoticeKey(placement(this.#key), value.state.id)
    return [deletion, { op: 'put', keyspace, key, value }]
  }

  /** Repeats `attempt` until its operations commit. It must read the marker before it uses `put` or `delete`. */
  async commit<Result>(caller: Caller, attempt: () => Promise<Attempt<Result>>): Promise<Result> {
    const { store, log } = this.#ports
    let write: Operation | undefined
    const run = async (): Promise<Attempt<Result>> => {
      const next = await attempt()
      write = next.operations.find(({ key }) => key === this.#key)
      return next
    }
    await this.#group.timeFor(undefined, caller)
    try {
      const result = await untilCommitted(run, this.#committer(caller))
      if (write?.op === 'delete') this.#row = undefined
      if (write?.op === 'put') {
        this.#row = write.value as ErasureRow
        this.#id = this.#row.state.id
        this.#writtenMs = store.environment.nowMs()
      }
      return result
    } catch (error) {
      if (error instanceof Stalled) {
        this.#hasStalled = true
        log('warn', 'a group is unavailable, so the purge of erased data from other groups will be retried', {
          why: error.message,
        })
        return await this.commit(caller, attempt)
      }
      if (!isStorageFull(error) || write?.op !== 'put') throw error
      // A full cluster accepts no new row from a client, and erasing is a way to free space.
      this.#isStorageFull = true
      log('warn', 'the cluster is too full to record an erasure: if it is interrupted, erase again')
      return await this.commit(caller, attempt)
    }
  }

  /** A commit across groups cannot share a transaction with other calls. */
  #committer(caller: Caller): Committer {
    const { store } = this.#ports
    const shared = store.committer(caller)
    return {
      ...shared,
      commit: async (operations, hasClaims) => {
        if (!store.spansGroups(operations)) return await shared.commit(operations, hasClaims)
        const waitMs = Math.min(firstStallMs * 2 ** (this.state?.resumptions ?? 0), shared.leftMs() / 2)
        const dueAt = store.environment.nowMs() + waitMs
        try {
          return await store.commitAlone(operations, { ...caller, dueAt }, hasClaims)
        } catch (error) {
          const isTimeout = error instanceof Unavailable || error instanceof IndefiniteError
          throw isTimeout && !this.#hasStalled ? new Stalled(error.message) : error
        }
      },
    }
  }

  /** Reads the marker, and commits the operations that `change` returns. */
  update(caller: Caller, change: (version: number) => Operation[] | Promise<Operation[]>): Promise<void> {
    return this.commit(caller, async () => {
      await this.read(caller)
      return { result: undefined, operations: await change(this.#version) }
    })
  }

  async renew(caller: Caller): Promise<void> {
    if (
      this.#writtenMs === undefined ||
      this.#ports.store.environment.nowMs() < this.#writtenMs + renewIntervalMs
    )
      return
    await this.update(caller, () => this.put({}))
  }
}
