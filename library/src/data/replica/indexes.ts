/** Reads the stored indexes of this process's replica of a group, and waits until they are usable. */

import { type IndexReader, type IndexScan, valueReader } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { assert, StorageError } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { noteDifference } from '../model/indexes/differences.ts'
import { encode, endOfValue, type IndexedValue, keyAt } from '../model/indexes/encoding.ts'
import { countsVersions, fieldIndexOf } from '../model/indexes/field-index.ts'
import { type Folded, type FoldSpec, foldInSteps, foldLimits } from '../model/indexes/fold.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import {
  cachedKeysUnder,
  firstKeys,
  type Keys,
  keysUnder,
  mapped,
  unionOf,
} from '../model/indexes/key-ranges.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { namePrefix } from '../model/indexes/row-index.ts'
import { CallQueue } from '../store/call-queue.ts'
import type { ChangeStream } from './change-stream.ts'
import type { Candidates } from './choices.ts'
import { haveSameEntries, type StoredShape, shapeOf, versionIndexName } from './field-indexes.ts'
import {
  counterIndex,
  type IndexDefinitions,
  keyIndex,
  markCounter,
  storedNameOf,
  unknownPrefix,
} from './index-definitions.ts'
import { type IndexFinding, IndexValidation } from './index-validation.ts'
import type { ReadPacer } from './read-pacer.ts'
import { inRowOrder } from './row-order.ts'
import {
  type Entry,
  firstRows,
  type Interval,
  intersect,
  maxUnknown,
  readBytesOf,
  rowRangeOf,
  type Seek,
  type SeekPage,
} from './seek.ts'
import { pageFrom, skipEntries } from './skipper.ts'
import { WriteComparisons } from './write-comparisons.ts'

/** An index of the application. Where it is undefined, the index of keys is meant. */
export interface NamedIndex {
  readonly actor: Actor
  readonly index: string
}

/** What a read needs: an index, or only the rows. */
type Needs = WantedIndex | undefined | 'rows'

interface WantedIndex extends NamedIndex {
  /** No query waits for it. */
  readonly isEarly?: true
}

export function needsOfList(interval: Interval): Needs {
  return rowRangeOf('', interval) && 'rows'
}

/** Why an index cannot be read yet. */
interface Delay {
  readonly reason: string
  readonly retryMs: number
}

type Outcome<Result> = Delay | Pick<Delay, 'retryMs'> | { readonly result: Result }

/** The indexes that `lacksValue` may use, as long as the replica has this state. */
interface PlainIndexes {
  readonly point: number
  readonly contents: object | undefined
  readonly all: IndexDefinitions['all']
  readonly indexes: readonly (NamedIndex & { readonly reader: IndexReader })[]
}

export interface TypeCount {
  readonly type: string
  readonly count: number
  readonly isLowerBound?: true
  readonly hasRuns?: true
}

/** The number of rows of each counter of a type, by `<type>#<field>`. */
type CounterSizes = ReadonlyMap<string, number>

/** Bounds how long a count blocks the event loop. */
const maxMergedKeys = 10_000
/** Raw writes can create any number of types. */
const maxCountedTypes = 2_000
const pollMs = 20
/** The pause between two steps of a count or a validation, so that other work can run. */
const stepPauseMs = 1

/** By `IndexReader.identity`. In a simulation, several applications share a replica. */
const validations = new WeakMap<object, { readonly validation: IndexValidation; readonly isEarly: boolean }>()

export class Indexes {
  /** [OQ10] Receives what the check of an index finds. */
  onFinding: ((index: NamedIndex, finding: IndexFinding) => void) | undefined
  /** [AG5] For the folds of requests, and of scans of another replica. */
  readonly folds: CallQueue
  readonly #changeStream: ChangeStream
  readonly #environment: Environment
  readonly #pacer: ReadPacer
  readonly #writes: WriteComparisons
  /** [OQ14] By type: the queries that wait for an index, oldest first. */
  readonly #waiting = new Map<string, Set<Pick<NamedIndex, 'actor'>>>()
  #lastPlain: PlainIndexes | undefined

  constructor(changeStream: ChangeStream, environment: Environment, pacer: ReadPacer) {
    this.#changeStream = changeStream
    this.#environment = environment
    this.#pacer = pacer
    this.folds = new CallQueue(() => environment.nowMs(), foldLimits.concurrency)
    this.#writes = new WriteComparisons(changeStream, environment, index => this.onFinding?.(index, 'write'))
  }

  /**
   * [OQ11] Calls `read` once the index is usable, synchronously if possible. Rejects with `Unavailable` after `dueAt`.
   * The other methods may only be called within `read`. It is called again while `isPartial` holds for its result, and
   * such a result is returned only after `dueAt`.
   */
  whenReady<Result>(
    wanted: Needs,
    dueAt: number,
    read: () => Result,
    isPartial?: (result: Result) => boolean,
    mayPause = true,
  ): Result | Promise<Result> {
    const { point } = this.#changeStream
    const attempt = (): Outcome<Result> => {
      try {
        const delay = this.#delay(wanted, point)
        if (delay !== undefined) return delay
        const result = read()
        return isPartial?.(result) && this.#environment.nowMs() < dueAt
          ? { retryMs: stepPauseMs }
          : { result }
      } catch (error) {
        // The host has seen it too, and restarts the replica or ends the node.
        if (!(error instanceof StorageError)) throw error
        return { reason: `the replica cannot be read (${error.message})`, retryMs: pollMs }
      }
    }
    const finish = (outcome: Outcome<Result>): Result | Promise<Result> =>
      'result' in outcome
        ? outcome.result
        : retry(outcome).finally(typeof wanted === 'object' ? this.#enqueue(wanted.actor) : undefined)
    const retry = async (first: Outcome<Result>): Promise<Result> => {
      for (let outcome = first; ; outcome = await this.#pacer.run(attempt)) {
        if ('result' in outcome) return outcome.result
        if ('reason' in outcome && this.#environment.nowMs() >= dueAt) {
          throw new Unavailable(
            `${outcome.reason}; no changes were applied: retry later, or on another process`,
          )
        }
        await this.#environment.sleep(outcome.retryMs)
      }
    }
    const first = mayPause ? this.#pacer.run(attempt) : attempt()
    return first instanceof Promise ? first.then(finish) : finish(first)
  }

  /** [OQ10] Checks an index before a query needs it. */
  async check(index: NamedIndex, dueAt: number): Promise<void> {
    await this.whenReady({ ...index, isEarly: true }, dueAt, () => undefined)
  }

  /** Returns the function that ends the wait. */
  #enqueue(actor: Actor): () => void {
    const query = { actor }
    const queue = this.#waiting.get(actor.type) ?? new Set()
    this.#waiting.set(actor.type, queue.add(query))
    return () => queue.delete(query)
  }

  #delay(wanted: Needs, point: number): Delay | undefined {
    const changeStream = this.#changeStream
    if (typeof wanted === 'object') {
      const { actor } = wanted
      const [oldest = wanted] = this.#waiting.get(actor.type) ?? []
      if ((oldest.actor.recorded?.base ?? oldest.actor) !== (actor.recorded?.base ?? actor))
        return { reason: `an index is being built for another definition of ${actor.type}`, retryMs: pollMs }
      if (actor.earlierDefaults?.isLoaded === false)
        return {
          reason: `the defaults of earlier versions of ${actor.type} are being loaded`,
          retryMs: pollMs,
        }
      changeStream.definitions.define(actor)
    }
    const keys = changeStream.storedIndex(keyIndex.name)
    // A replica that has restarted or left its group must not respond with an older state.
    if (keys === undefined || changeStream.isRebuilding || changeStream.point < point)
      return { reason: 'the replica is catching up', retryMs: pollMs }
    if (wanted === 'rows') return undefined
    if (!keys.isReady) return building('the index of actor keys', keys)
    if (wanted === undefined) return undefined
    const { actor, index: name } = wanted
    const index = this.#index(actor, name)
    const subject = `the index ${name} of ${actor.type}`
    if (countsVersions(actor, name)) {
      const versions = this.#stored(versionIndexName(actor.type))
      if (!versions.isReady) return building(subject, versions)
    }
    if (index.isPure) return index.isReady ? undefined : building(subject, index)
    const validation = this.#validationOf(wanted, index)
    if (!validation.isDone && this.#environment.nowMs() >= validation.nextStepMs) {
      if (!validation.step(index, keys)) {
        return index.isReady
          ? { reason: `${subject} is waiting for a checkpoint`, retryMs: pollMs }
          : building(subject, index)
      }
      validation.nextStepMs = this.#environment.nowMs() + stepPauseMs / 2
      if (this.#validationOf(wanted, index) !== validation) return this.#delay(wanted, point)
    }
    if (validation.isDone) return index.isReady ? undefined : building(subject, index)
    return {
      reason: `${subject} is being checked (${validation.checked} actors so far; an entry in indexIds avoids this wait)`,
      retryMs: stepPauseMs,
    }
  }

  /** The first query repeats an early check, because a program may set the variables of a function after `join`. */
  #validationOf({ actor, index: name, isEarly }: WantedIndex, index: IndexReader): IndexValidation {
    const known = validations.get(index.identity)
    const isRecheck = known?.isEarly === true && known.validation.isDone && !isEarly
    if (known !== undefined && !isRecheck) return known.validation
    const environment = this.#environment
    const report = (finding: IndexFinding): void => {
      if (finding === 'difference') noteDifference(actor, name, () => environment.unique())
      this.onFinding?.({ actor, index: name }, finding)
    }
    const validation = new IndexValidation(
      actor,
      name,
      { changeStream: this.#changeStream, environment, report },
      isRecheck,
    )
    if (declaredIndex(actor, name).isUnique) this.#writes.watch({ actor, index: name })
    validations.set(index.identity, { validation, isEarly: isEarly === true })
    return validation
  }

  /** Unlike the methods below, it may be called at any time. */
  isBuilding(actor: Actor, name: string): boolean {
    return this.#changeStream.storedIndex(storedNameOf(actor, name))?.isReady === false
  }

  /**
   * [UQ17] Whether this replica shows at once that no actor has the encoded value. False if only a query can tell, because the entries
   * are not simply the stored fields of all rows. It may be called at any time.
   */
  lacksValue(actor: Actor, name: string, value: string): boolean {
    try {
      const entries = this.#plainIndex(actor, name)?.cachedScan({ from: value, to: endOfValue(value) }, 1)
      return entries?.next().done === true
    } catch (error) {
      // The host has seen it too, and the query reports it.
      if (error instanceof StorageError) return false
      throw error
    }
  }

  #plainIndex(actor: Actor, name: string): IndexReader | undefined {
    const { point, contents, definitions } = this.#changeStream
    const last = this.#lastPlain
    const isSameState = last?.point === point && last.contents === contents && last.all === definitions.all
    const known = isSameState ? last.indexes : []
    const found = known.find(one => one.actor === actor && one.index === name)
    if (found !== undefined) return found.reader
    if (fieldIndexOf(actor, name)?.isComputed !== false) return undefined
    if (this.#delay({ actor, index: name }, point) !== undefined) return undefined
    const reader = this.#index(actor, name)
    const { versions, usesDefaults } = this.shape(actor, name) as StoredShape
    if (usesDefaults || versions.some(version => version !== (actor.definition.version ?? 1)))
      return undefined
    if (!cachedKeysUnder(reader, unknownPrefix, {}).next().done) return undefined
    // The wait for an index may have changed the definitions, and so replaced the known indexes.
    const others = last?.all === definitions.all ? known : []
    const indexes = [...others, { actor, index: name, reader }]
    this.#lastPlain = { point, contents, all: definitions.all, indexes }
    return reader
  }

  /** The actors with this value. */
  candidates(actor: Actor, name: string, value: IndexedValue): Candidates {
    const index = this.#index(actor, name)
    return { type: actor.type, keys: range => keysUnder(index, encode(value), range) }
  }

  /** Corrects the entry of an actor that turned out to have another value. */
  refresh(actor: Actor, name: string, row: string): void {
    const index = this.#index(actor, name)
    if (!index.isPure) index.repair.refresh(namePrefix + row)
  }

  shape(actor: Actor, name: string): StoredShape | undefined {
    if (!countsVersions(actor, name)) return undefined
    return shapeOf(
      fieldIndexOf(actor, name)?.defaults ?? [],
      this.#index(actor, name),
      this.#stored(versionIndexName(actor.type)),
    )
  }

  /** [FI4] Whether a caller with these defaults would compute the same entries. */
  suitsDefaults({ actor, index: name }: NamedIndex, hashes: readonly number[] = []): boolean {
    const index = this.#index(actor, name)
    const own = index.isPure ? (fieldIndexOf(actor, name)?.defaultHashes ?? []) : []
    return haveSameEntries(own, hashes, counter => index.count(counter))
  }

  /** The first actors whose values cannot be computed, for example because newer code has changed them. */
  unknown(actor: Actor, name: string): readonly Change[] {
    const keys = keysUnder(this.#index(actor, name), unknownPrefix, {})
    return firstRows(
      mapped(keys, key => this.#changeStream.read(rowKey(actor.type, key))),
      maxUnknown,
    ).entries
  }

  count(type: string): number {
    return this.#stored(keyIndex.name).count(type)
  }

  /** The first types, with their numbers of actors. Throws `Unavailable` while the index of counters is built. */
  counts(): { readonly items: TypeCount[]; readonly more: boolean } {
    const counters = this.#countersByType()
    const types = new Set(counters.keys())
    for (const [type] of this.#stored(keyIndex.name).counters())
      if (types.add(type).size > maxCountedTypes) break
    let budget = maxMergedKeys
    const items = firstKeys(types, maxCountedTypes).map((type): TypeCount => {
      const own = counters.get(type)
      const sizes = [this.count(type), ...(own?.values() ?? [])].filter(size => size > 0)
      const total = sizes.reduce((sum, size) => sum + size, 0)
      if (sizes.length <= 1) return { type, count: total }
      if (total > budget) return { type, count: Math.max(...sizes), isLowerBound: true }
      budget -= total
      return { type, count: [...this.#keysWithCounters(type, {}, own)].length }
    })
    return { items, more: types.size > items.length }
  }

  #countersByType(): ReadonlyMap<string, CounterSizes> {
    const index = this.#stored(counterIndex.name)
    if (!index.isReady) throw new Unavailable(building('the index of counters', index).reason)
    const byType = new Map<string, Map<string, number>>()
    let remaining = maxCountedTypes
    for (const [name, size] of index.counters()) {
      if (name.startsWith(markCounter(''))) continue
      if (remaining-- === 0) break
      const type = name.slice(0, name.indexOf('#'))
      byType.set(type, (byType.get(type) ?? new Map<string, number>()).set(name, size))
    }
    return byType
  }

  #keysWithCounters(type: string, range: IndexScan, counters = this.#countersByType().get(type)): Keys {
    const index = this.#stored(counterIndex.name)
    const owners = Array.from(counters?.keys() ?? [], name => keysUnder(index, `${name}/`, range))
    return unionOf([this.#keys(type, range), ...owners])
  }

  /** A page of the actors of a type, in key order. */
  seekKeys(type: string, seek: Seek): SeekPage {
    const keys = this.#stored(keyIndex.name)
    const prefix = `${type}/`
    // A list with a prefix does not wait for the index of keys.
    const start = keys.isReady && !seek.withCounters ? skipEntries(keys, prefix, seek) : undefined
    return pageFrom(start, seek, rest => {
      const range = rowRangeOf(type, rest)
      if (range === undefined) {
        const listed = rest.withCounters
          ? this.#keysWithCounters(type, rest)
          : cachedKeysUnder(keys, prefix, rest, rest.limit)
        return this.#rowsAt(type, listed, key => key, rest)
      }
      const entries = mapped(this.#changeStream.rows(range.prefix, range.after), ({ row, kept }) => ({
        row,
        kept,
        position: keyOf(row),
      }))
      return firstRows(entries, rest.limit, rest.maxBytes)
    })
  }

  /** A page of an index. */
  seek(actor: Actor, name: string, request: Seek, mayPause = true): SeekPage {
    const index = this.#index(actor, name)
    const seek = intersect(request, '', unknownPrefix)
    const { exact } = seek
    const hasUnknown = !cachedKeysUnder(index, unknownPrefix, {}).next().done
    // The actors with unknown values lie among the matches of a single value, but not among its entries.
    const mergesUnknown = hasUnknown && exact !== undefined
    const start = mergesUnknown ? undefined : skipEntries(index, undefined, seek)
    const page = pageFrom(start, seek, rest => {
      const positions = mergesUnknown
        ? positionsWithUnknown(index, exact, rest)
        : index.cachedScan(rest, rest.limit)
      return this.#rowsAt(actor.type, positions, keyAt, rest)
    })
    const spec = seek.skip?.fold
    const size = start?.rest === undefined ? start?.skipped : undefined
    const isCounted = typeof size === 'number' && size <= foldLimits.entries + (spec?.omit?.length ?? 0)
    return {
      ...page,
      shape: this.shape(actor, name),
      unknown: hasUnknown && exact === undefined ? this.unknown(actor, name) : [],
      isVerified: !mergesUnknown && index.isPure,
      folded:
        spec && isCounted
          ? this.#fold(index, seek, spec, mayPause && size > foldLimits.stepEntries)
          : undefined,
    }
  }

  /** [AG2] The scan is pinned, so that writes during its pauses do not change the result. Undefined if the index is lost meanwhile. */
  async #fold(
    index: IndexReader,
    range: Interval,
    spec: FoldSpec,
    mayPause: boolean,
  ): Promise<Folded | undefined> {
    const scan = index.pin(range, foldLimits.stepEntries)
    const next = (): { positions: string[]; isLast: boolean } => {
      if (this.#changeStream.index(index.name)?.identity !== index.identity)
        throw new Unavailable('the index was replaced')
      return { positions: scan.next(foldLimits.stepEntries), isLast: scan.isDone }
    }
    try {
      return await foldInSteps(spec, next, mayPause ? this.pause : undefined)
    } catch (error) {
      if (error instanceof Unavailable || error instanceof StorageError) return undefined
      throw error
    } finally {
      scan.close()
    }
  }

  /** Lets other work run. It may be called at any time. */
  readonly pause = (): Promise<void> => this.#pacer.pause()

  /** The actors of a type, in row order. */
  ofType(type: string, after?: string): Iterable<Change> {
    return mapped(
      inRowOrder(type, from => this.#keys(type, { from }), after),
      row => this.#changeStream.read(row),
    )
  }

  #keys(type: string, range: IndexScan): Keys {
    return keysUnder(this.#stored(keyIndex.name), `${type}/`, range)
  }

  #rowsAt(
    type: string,
    positions: Keys,
    keyIn: (position: string) => string,
    { limit, maxBytes }: Seek,
  ): ReturnType<typeof firstRows<Entry>> {
    const { store } = this.#changeStream
    assert(store !== undefined, 'rows are read within `whenReady`')
    const reader = valueReader(store)
    const entries = mapped(positions, position => {
      const { row, kept } = this.#changeStream.read(rowKey(type, keyIn(position)), reader)
      return { row, kept, position }
    })
    // `firstRows` measures each row before it takes the next one.
    return firstRows(entries, limit, maxBytes, ({ kept }) =>
      readBytesOf(kept, kept && reader.size, reader.heapSize),
    )
  }

  #index(actor: Actor, name: string): IndexReader {
    return this.#stored(storedNameOf(actor, name))
  }

  #stored(name: string): IndexReader {
    const index = this.#changeStream.storedIndex(name)
    assert(index !== undefined, 'indexes are read within `whenReady`')
    return index
  }
}

function building(subject: string, { progress }: IndexReader): Delay {
  return { reason: `${subject} is being built (${Math.floor(100 * progress)}%)`, retryMs: pollMs }
}

function positionsWithUnknown(index: IndexReader, value: string, { from, to, reverse }: Interval): Keys {
  const range = { from: keyAt(from), to: to?.startsWith(value) ? keyAt(to) : undefined, reverse }
  return mapped(matchesOf(index, value, range), key => value + key)
}

/** The keys with an encoded value, merged with those whose values are unknown. */
function* matchesOf(index: IndexReader, value: string, range: IndexScan): Keys {
  const unknown = keysUnder(index, unknownPrefix, range)
  let other = unknown.next().value
  for (const key of keysUnder(index, value, range)) {
    for (; other !== undefined && (range.reverse ? other > key : other < key); other = unknown.next().value)
      yield other
    yield key
  }
  if (other !== undefined) yield other
  yield* unknown
}
