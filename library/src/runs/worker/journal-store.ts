/** Reads, updates and follows the journals of an application, in whichever group they are stored. */

import type { ActorCalls } from '../../data/calls/actor-calls.ts'
import { type EntryRow, entryKey, entryPrefix, headIn } from '../../data/collections/model/format.ts'
import { tombstoneRow } from '../../data/erasure/model/tombstones.ts'
import type { Group, Groups } from '../../data/groups/groups.ts'
import type { Retention } from '../../data/idempotency/retention.ts'
import type { Actor, Methods, Ref } from '../../data/model/actors/definition.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import type { Row, StoredActor } from '../../data/model/actors/row.ts'
import type { Caller, Defer } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { decodeRecord } from '../../data/model/values/tags.ts'
import type { JournalListener } from '../../data/replica/journal-index.ts'
import type { Update } from '../../data/watch/update.ts'
import {
  type ChunkActor,
  type ChunkChange,
  type ChunkChanged,
  changeChunk,
  chunkActor,
} from '../jobs/model/chunk-actor.ts'
import { chunkedJournal, chunkIn, chunkRow, isOpenIn, placeOf, rowsOfRun } from '../jobs/model/chunks.ts'
import { isFinished, type StepSpec } from '../journal/journal.ts'
import { type Applied, type EventBatch, type JournalActor, journalActor } from '../journal/journal-actor.ts'
import { decodeJournal, type StoredJournal } from '../journal/journal-format.ts'
import { lacksArgs } from '../workflows/model/moved-args.ts'
import { ChunkWatches } from './chunk-watches.ts'

export interface RunName {
  readonly type: string
  readonly key: string
}

/** These work while the process leaves, too. */
export interface JournalStorePorts {
  readonly groups: Groups
  readonly settings: Retention
  readonly actorCalls: Pick<ActorCalls, 'cache' | 'mayExist'>
  /** The steps of a run type in the code of this process. */
  definitionOf(type: string): readonly StepSpec[] | undefined
  get<On extends Methods>(actor: Actor<On>, key: string): Ref<On>
  transact<Result>(body: (tx: Transaction) => Promise<Result>): Promise<Result>
  /** Linearizable, and atomic within a group. Fires no timers. */
  read(rows: readonly string[]): Promise<readonly (Row | undefined)[]>
  readonly defer: Defer
  /** Undefined if every process has a replica of every group. */
  readonly watch:
    | ((actor: Actor, key: string, signal: AbortSignal) => AsyncIterable<Update<object>>)
    | undefined
}

interface PromotionBatch {
  readonly promoted: number[]
  readonly committed: Promise<unknown>
  hasBegun?: true
}

export class JournalStore {
  readonly chunks: ChunkActor
  /** By chunk: its latest batch, until that has ended. */
  readonly #promotions = new Map<string, PromotionBatch>()
  readonly #chunkWatches = new ChunkWatches()
  readonly #ports: JournalStorePorts
  readonly #actors = new Map<string, { readonly actor: JournalActor; readonly hasHistory: boolean }>()

  constructor(ports: JournalStorePorts) {
    this.#ports = ports
    this.chunks = chunkActor(ports.settings)
  }

  get retentionMs(): number {
    return this.#ports.settings.retentionMs
  }

  /** Whether some changes reach this process only through `follow`. */
  get needsFollowing(): boolean {
    return this.#ports.watch !== undefined
  }

  /** `isWorkflow`: the caller needs the collections of a journal whose code this process may lack. */
  actor(type: string, isWorkflow = false): JournalActor {
    const { settings, definitionOf } = this.#ports
    const known = this.#actors.get(type)
    const hasHistory = isWorkflow || definitionOf(type)?.[0]?.kind === 'workflow'
    if (known !== undefined && (known.hasHistory || !hasHistory)) return known.actor
    const actor = journalActor(type, settings, () => definitionOf(type), hasHistory)
    this.#actors.set(type, { actor, hasHistory })
    return actor
  }

  locate({ type, key }: RunName): { readonly row: string; readonly group: Group } {
    const row = rowKey(type, key)
    return { row, group: this.#ports.groups.of(row) }
  }

  /** The wall clock of the run's group, in Unix milliseconds. Undefined until this process has read from that group. */
  wallMs({ type, key }: RunName): number | undefined {
    return this.#ports.settings.wallMs(type, key)
  }

  /** Without `needsArgs`, it does not read the arguments of a whole chunk, and those of its job are null. */
  async read(name: RunName, needsArgs = true): Promise<StoredJournal | undefined> {
    const { row, group } = this.locate(name)
    const [own, head, args] = await this.#ports.read(
      rowsOfRun(name.type, name.key).slice(0, needsArgs ? 3 : 2),
    )
    return own === undefined
      ? chunkedJournal(name.type, name.key, head, args)
      : group.journals.decode(row, own)
  }

  /** Like `read`, but includes moved arguments (SG48). The result lacks them only if their row is lost. */
  async readWithArgs(name: RunName): Promise<StoredJournal | undefined> {
    const { row, group } = this.locate(name)
    for (let missing: string | undefined; ; ) {
      const [stored, ...chunk] = await this.#ports.read(rowsOfRun(name.type, name.key))
      if (stored === undefined) return chunkedJournal(name.type, name.key, chunk[0], chunk[1])
      const journal = group.journals.decode(row, stored)
      const head = headIn(stored?.collections, 'input')
      if (journal === undefined || !lacksArgs(journal) || head === undefined || head.generation === missing)
        return journal
      const [entry] = await this.#ports.read([entryKey(entryPrefix(name.type, name.key, 'input'), head, 0)])
      const args = decodeRecord<Partial<EntryRow> | undefined>(entry)?.entries?.[0]
      if (args !== undefined) return { ...journal, args }
      // The run may have ended or continued between the two reads.
      missing = head.generation
    }
  }

  /** [SG36] Whether a start would probably create a journal. Only its commit can tell for certain. */
  async isUnused(name: RunName, caller: Caller): Promise<boolean> {
    const { actorCalls, settings } = this.#ports
    const found = await Promise.all(rowsOf(name).map(row => actorCalls.mayExist(row, caller)))
    return !found.includes(true) && settings.hasCapacity(this.locate(name).group)
  }

  /** [SG39] Remembers what this process reads and writes of a run. Returns the function that stops it. */
  pin(name: RunName): () => void {
    const rows = this.locate(name).group.isHere ? [] : rowsOf(name)
    const unpins = rows.map(row => this.#ports.actorCalls.cache.pinned.pin(row))
    return () => {
      for (const unpin of unpins) unpin()
    }
  }

  /** Fires the journal's due timers first. */
  apply({ type, key }: RunName, batch: EventBatch, tx?: Transaction): Promise<Applied> {
    return (tx ?? this.#ports).get(this.actor(type, batch.args !== undefined), key).apply(batch)
  }

  /** Like `apply`, for a command on the run that the caller has `found`, in whichever form it is stored. */
  async command(name: RunName, found: StoredJournal, command: Omit<EventBatch, 'id'>): Promise<Applied> {
    const batch = { ...command, id: found.id }
    if (placeOf(name.key) !== undefined) {
      // A promotion would restart the retention period.
      if (found.failure === null && isFinished(found)) return { journal: found, isAccepted: false }
      await this.promote(name)
    }
    return this.apply(name, batch)
  }

  /** [JB75] Gives a job its journal, if it is still in a chunk. The batches of one chunk would conflict, so they take turns. */
  promote({ key }: Pick<RunName, 'key'>): Promise<unknown> {
    const place = placeOf(key)
    if (place === undefined) return Promise.resolve()
    const { chunkKey, position } = place
    const latest = this.#promotions.get(chunkKey)
    if (latest !== undefined && !latest.hasBegun) {
      latest.promoted.push(position)
      return latest.committed
    }
    const commit = async (): Promise<unknown> => {
      await Promise.allSettled([latest?.committed, new Promise<void>(this.#ports.defer)])
      batch.hasBegun = true
      return this.changeChunk(chunkKey, { promoted: batch.promoted }).finally(() => {
        if (this.#promotions.get(chunkKey) === batch) this.#promotions.delete(chunkKey)
      })
    }
    const batch: PromotionBatch = { promoted: [position], committed: commit() }
    this.#promotions.set(chunkKey, batch)
    return batch.committed
  }

  /** For a change that cannot be rejected. It also does the work of the chunk's due timers. */
  changeChunk(chunkKey: string, change: Omit<ChunkChange, 'leased' | 'completed'>): Promise<ChunkChanged> {
    return this.#ports.transact(tx => changeChunk(tx, this, chunkKey, change) as Promise<ChunkChanged>)
  }

  /** Saves the next commit of a pinned row its read. */
  remember(row: string, stored: StoredActor): void {
    this.#ports.actorCalls.cache.pinned.update(row, () => stored)
  }

  /** Reports the changes that reach this process anyway. Returns the function that unsubscribes. */
  subscribe(name: RunName, listener: JournalListener): () => void {
    const { row, group } = this.locate(name)
    const journal = group.journals.current(row)
    if (journal !== undefined) listener(journal)
    const unsubscribe = group.journals.subscribe(row, listener)
    const place = placeOf(name.key)
    if (place === undefined) return unsubscribe
    // In a chunk, only the end of a job matters to a listener. After a promotion, its own row reports the changes.
    const unsubscribeFromChunk = group.journals.subscribeToRow(chunkRow(place.chunkKey), head => {
      if (isOpenIn(chunkIn(head), place.position)) return
      const completed = chunkedJournal(name.type, name.key, head)
      if (completed !== undefined) listener(completed)
      else queueMicrotask(() => listener(group.journals.current(row)))
    })
    return () => {
      unsubscribe()
      unsubscribeFromChunk()
    }
  }

  /** Makes all changes reach this process, which may have no replica. Returns the function that stops it. */
  follow(name: RunName, onError: (error: unknown) => void): () => void {
    const { watch } = this.#ports
    if (watch === undefined) return () => undefined
    const { row, group } = this.locate(name)
    const controller = new AbortController()
    const forward = async (): Promise<void> => {
      for await (const { actors } of watch(this.actor(name.type), name.key, controller.signal)) {
        for (const { state } of actors) group.journals.publish(row, decodeJournal(state))
      }
    }
    const place = placeOf(name.key)
    let forwarding = place === undefined ? forward().catch(onError) : undefined
    const onHead = (head: Row): void => {
      if (isOpenIn(chunkIn(head), place?.position as number)) return
      const completed = chunkedJournal(name.type, name.key, head)
      if (completed === undefined && forwarding === undefined) forwarding = forward().catch(onError)
      else group.journals.publish(row, completed)
      // A replica that lacks the chunk may only be behind.
      if (chunkIn(head) !== undefined) stop?.()
    }
    const stop =
      place &&
      this.#chunkWatches.follow(place.chunkKey, (...to) => watch(this.chunks, ...to), { onHead, onError })
    return () => {
      stop?.()
      controller.abort()
    }
  }
}

/** The rows that a start reads. */
function rowsOf({ type, key }: RunName): string[] {
  const tombstone = tombstoneRow(type, key)
  return tombstone === undefined ? [rowKey(type, key)] : [rowKey(type, key), tombstone]
}
