/** [JB83] Commits the transitions of short journals as conditional writes, without a draft. */
import type { Operation } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import type { Json } from '@synod/runtime/protocol'
import { tombstoneRow } from '../../data/erasure/model/tombstones.ts'
import type { Groups } from '../../data/groups/groups.ts'
import type { Retention } from '../../data/idempotency/retention.ts'
import { keyspace, rowKey } from '../../data/model/actors/keys.ts'
import { type Row, type StoredActor, treeIn } from '../../data/model/actors/row.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Store } from '../../data/store/store.ts'
import { dueTimers } from '../../data/timers/model/timers.ts'
import { hasDueTimer, shortRowAfter } from '../journal/effects.ts'
import type { StartRequest } from '../journal/journal-actor.ts'
import { timerNames } from '../journal/journal-format.ts'
import {
  onDue,
  onStart,
  type ShortEffects,
  type ShortJournal,
  shortJournalIn,
  stages,
} from '../journal/short-journal.ts'
import type { RunName } from './journal-store.ts'

export interface ShortWritePorts {
  readonly store: Store
  readonly groups: Groups
  readonly settings: Retention
  /** Resolves to the deadline of a call, once it can start. */
  begin(): Promise<number>
}

export interface ShortStart extends RunName {
  readonly request: StartRequest & { readonly short: ShortJournal }
}

const record = { isInternal: true } as const

/** Each method resolves to undefined if it has changed nothing. The caller then applies its event to the journal, as for any run. */
export class ShortWrites {
  readonly #ports: ShortWritePorts

  constructor(ports: ShortWritePorts) {
    this.#ports = ports
  }

  /** Starts all of these jobs, unless a key is in use. */
  async insert(starts: readonly ShortStart[], caller: Caller): Promise<StoredActor[] | undefined> {
    const { store, groups, settings } = this.#ports
    const puts: (Operation & { readonly op: 'put' })[] = []
    const checks: Operation[] = []
    for (const { type, key, request } of starts) {
      const row = rowKey(type, key)
      const group = groups.of(row)
      // [TB3] Without a leader, a read fails definitely, but the outcome of a write would be unknown.
      if (!store.isResponsive(row)) return undefined
      if (!request.hasGeneratedKey) {
        if (!settings.hasCapacity(group) || group.changeStream.stored(row)?.row !== undefined)
          return undefined
        const tombstone = tombstoneRow(type, key)
        if (tombstone !== undefined) checks.push({ op: 'check', keyspace, key: tombstone, version: 0 })
      }
      const clock = group.timeFor(undefined, caller)
      if (clock !== undefined) await clock
      const value = shortRowAfter(undefined, group.now(), settings, out =>
        onStart(request.short, request, out),
      )
      puts.push({ op: 'put', keyspace, key: row, value: value as unknown as Json, version: 0 })
    }
    return this.#commit(puts, checks, caller)
  }

  /** Applies a transition to the row as it was `stored`, unless it has changed since, or a timer is due. */
  async update(
    row: string,
    stored: StoredActor,
    change: (out: ShortEffects) => ShortJournal,
  ): Promise<StoredActor | undefined> {
    const caller = { dueAt: await this.#ports.begin() }
    const group = this.#ports.groups.of(row)
    const clock = group.timeFor(stored.row, caller)
    if (clock !== undefined) await clock
    return hasDueTimer(stored.row, group.now()) ? undefined : this.#replace(row, stored, change, caller)
  }

  /** On a member: ends the delay of a job. Undefined at once if the row has anything else to do. */
  fire(row: string): Promise<StoredActor | undefined> | undefined {
    const group = this.#ports.groups.of(row)
    const stored = group.changeStream.stored(row)
    const job = shortJournalIn(treeIn(stored?.row))
    if (job?.stage !== stages.delayed && job?.stage !== stages.dated) return undefined
    const due = dueTimers(stored?.row, group.now)
    if (due.length !== 1 || due[0] === timerNames.deadline) return undefined
    return this.#ports
      .begin()
      .then(dueAt => this.#replace(row, stored as StoredActor, out => onDue(job, out), { dueAt }))
  }

  async #replace(
    key: string,
    { row, version }: StoredActor,
    change: (out: ShortEffects) => ShortJournal,
    caller: Caller,
  ): Promise<StoredActor | undefined> {
    const { groups, settings } = this.#ports
    const value = shortRowAfter(row, groups.of(key).now(), settings, change) as unknown as Json
    return (await this.#commit([{ op: 'put', keyspace, key, value, version }], [], caller))?.[0]
  }

  async #commit(
    puts: readonly (Operation & { readonly op: 'put' })[],
    checks: readonly Operation[],
    caller: Caller,
  ): Promise<StoredActor[] | undefined> {
    const { store } = this.#ports
    try {
      store.requireCapacity(
        puts.map(({ key, version }) => ({
          rowKey: key,
          actor: record,
          isLarger: version === 0,
          isSmaller: false,
        })),
      )
      const results = await store.callQueue.run(caller, () =>
        store.commitAnywhere([...puts, ...checks], caller),
      )
      return puts.map(({ value }, at) => ({
        row: value as unknown as Row,
        version: (results[at] as { readonly version: number }).version,
      }))
    } catch (error) {
      // A draft finds the cause, and knows what it means for the run.
      if (error instanceof Refused) return undefined
      throw error
    }
  }
}
