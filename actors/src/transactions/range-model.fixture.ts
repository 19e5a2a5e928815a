/**
 * A random model of transactions with range reads, on two real shard state machines. The model supplies the clients, their
 * lagging replicas and the order of commands. When a commit is decided, its queries must have the same results on the true state.
 */
import type { Json } from '@synod/runtime/protocol'
import { type Random, seededRandom } from '@synod/runtime/simulation'
import type { IndexLabels } from '../concurrency/ranges.ts'
import type { Assignment, MovingShard } from '../sharding/shard-map.ts'
import type { YesVote } from './commands.ts'
import { windowLimits } from './label-window.ts'
import { isInUse, type Portion, rowsAfter } from './migration/moved-rows.ts'
import { type OneShard, oneShard } from './one-shard.fixture.ts'
import type { Operation } from './operations.ts'
import { rowKey, type Stored, table } from './rows.ts'

/** Each leaves out one rule: in the client, by changing a command, or by changing the rows that `apply` finds. */
export const rangeBugs = [
  'removedEntries',
  'rowVersions',
  'shortPage',
  'otherCode',
  'evictedLabels',
  'movedShard',
  'preparedWrites',
  'preparedRanges',
  'batchOrder',
] as const
export type RangeBug = (typeof rangeBugs)[number]

/** Shows that the runs reach the cases for which the rules exist. */
export type Reached = 'execute' | 'decide' | 'shared' | 'lagging' | 'oldCode' | 'eviction' | 'move' | 'locked'

type Car = { readonly value: number; readonly note: number }
type Cars = ReadonlyMap<string, Car>
interface Query {
  readonly from: string
  readonly to: string
  /** Undefined for a count. */
  readonly limit: number | undefined
}
interface Transaction {
  readonly query: Query | undefined
  readonly seen: string
  readonly write: readonly [key: string, car: Car | undefined] | undefined
  /** The range checks, by group. */
  readonly checks: readonly (Operation | undefined)[]
  readonly rows: readonly Operation[]
  readonly traits: readonly Reached[]
}
interface Commit {
  readonly tx: string
  readonly transactions: readonly Transaction[]
  /** Performs its next command. */
  readonly steps: Iterator<void>
}
interface Replica {
  readonly position: number
  readonly rows: ReadonlyMap<string, Stored>
}

const [index, otherIndex] = [7, 9]
const names = ['app.0', 'app.1'] as const
const quarter = 2 ** 30
/** Two keys in each of three shards. The middle shard moves. */
const keys = ['0', '4', '8'].flatMap(shard => ['a', 'b'].map(name => `${shard}0000000~/cars/${name}`))
/** The window holds only one write with this label. */
const padding = 'x'.repeat(windowLimits.bytes / 2)

const entryOf = (key: string, car: Car | undefined): string[] => (car ? [`${car.value} ${key}`] : [])

function select(cars: Cars, { from, to, limit }: Query): [entry: string, key: string, car: Car][] {
  return [...cars]
    .flatMap(([key, car]) => entryOf(key, car).map((entry): [string, string, Car] => [entry, key, car]))
    .filter(([entry]) => entry >= from && entry < to)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, limit)
}

function resultOf(cars: Cars, query: Query | undefined): string {
  const page = query === undefined ? [] : select(cars, query)
  return JSON.stringify(query?.limit === undefined ? page.length : page)
}

export class RangeModel {
  readonly reached = new Set<Reached>()
  commits = 0
  /** The first transaction that has committed with a wrong result. */
  violation: string | undefined
  readonly #random: Random
  readonly #bug: RangeBug | undefined
  readonly #shards = [oneShard(), oneShard()] as const
  /** The recent states of each group, at which its replicas may be. */
  readonly #replicas: [Replica[], Replica[]] = [[], []]
  readonly #truth = new Map<string, Car>()
  readonly #open: Commit[] = []
  readonly #evicts: boolean
  #epoch = 1
  #middleOwner = 0
  #begun = 0

  constructor(seed: number, bug?: RangeBug) {
    this.#random = seededRandom(seed)
    this.#bug = bug
    this.#evicts = this.#random.chance(0.5)
    this.#assign()
    for (const shard of this.#shards)
      shard.apply({ type: 'forget', finished: [], records: [], tombstones: [], sessions: [] })
    this.#replicate()
  }

  run(steps: number): this {
    for (let step = 0; step < steps && this.violation === undefined; step++) {
      if (this.#open.length < 3) this.#open.push(this.#begin())
      if (this.#random.chance(0.03)) this.#move()
      const commit = this.#random.pick(this.#open)
      if (commit.steps.next().done) this.#open.splice(this.#open.indexOf(commit), 1)
      this.#replicate()
    }
    return this
  }

  #groupOf(key: string): number {
    return key.startsWith('4') ? this.#middleOwner : Number(key.startsWith('8'))
  }

  #replicate(): void {
    for (const [group, shard] of this.#shards.entries()) {
      const replicas = this.#replicas[group] as Replica[]
      if (replicas.at(-1)?.position === shard.index()) continue
      const stored = Array.from(
        table.values(shard.store).scan(),
        ([item, row]) => [item.slice('app/'.length), row] as const,
      )
      if (replicas.push({ position: shard.index(), rows: new Map(stored) }) > 8) replicas.shift()
    }
  }

  #begin(): Commit {
    const tx = `s:${++this.#begun}`
    const transactions = Array.from({ length: this.#random.chance(0.25) ? 2 : 1 }, () => this.#transaction())
    return { tx, transactions, steps: this.#commit(tx, transactions) }
  }

  #transaction(): Transaction {
    const random = this.#random
    const isLagging = random.chance(0.5)
    const replicas = this.#replicas.map(all => (isLagging ? random.pick(all) : all.at(-1)) as Replica)
    const stored = new Map(replicas.flatMap(({ rows }) => [...rows]))
    const cars = new Map(Array.from(stored, ([key, { value }]) => [key, value as Car]))
    const on = (key: string) => ({ keyspace: 'app', key, version: stored.get(key)?.version ?? 0 })

    const isOld = random.chance(0.1)
    const first = random.integer(0, 3)
    const query =
      isOld || random.chance(0.3)
        ? undefined
        : {
            from: `${first}`,
            to: `${first + random.integer(1, 2)}`,
            limit: random.integer(0, 3) || undefined,
          }
    const page = query?.limit === undefined ? [] : select(cars, query)
    const endsEarly = page.length > 0 && (page.length === query?.limit || this.#bug === 'shortPage')
    const checks = replicas.map(({ position }, group): Operation | undefined => {
      if (query === undefined) return undefined
      const to = endsEarly ? `${page.at(-1)?.[0]}\0` : query.to
      const ranges = [{ type: 'cars', index, from: query.from, to, position }]
      return { op: 'check', ...on(`${8 * group}0000000~`), ranges }
    })
    const rows =
      this.#bug === 'rowVersions' ? [] : page.map(([, key]): Operation => ({ op: 'check', ...on(key) }))

    const key = random.pick(keys)
    const car = random.chance(0.25) ? undefined : { value: random.integer(0, 3), note: this.#begun }
    const writes = query === undefined || random.chance(0.7)
    if (writes) {
      const indexLabels = isOld
        ? this.#oldLabels()
        : this.#labels(entryOf(key, cars.get(key)), entryOf(key, car))
      const target = { ...on(key), ...(indexLabels && { indexLabels }) }
      rows.push(car ? { op: 'put', value: car as Json, ...target } : { op: 'delete', ...target })
    }
    const isBehind = replicas.some((replica, group) => replica !== this.#replicas[group]?.at(-1))
    const traits: Reached[] = isOld ? ['oldCode'] : query && isBehind ? ['lagging'] : []
    return {
      query,
      seen: resultOf(cars, query),
      write: writes ? [key, car] : undefined,
      checks,
      rows,
      traits,
    }
  }

  #labels(before: readonly string[], after: readonly string[]): IndexLabels {
    const changed =
      before[0] === after[0] ? [] : [...after, ...(this.#bug === 'removedEntries' ? [] : before)]
    return [index, ...changed, ...(this.#evicts ? [otherIndex, padding] : [])]
  }

  /** Code without any index, or with another function. */
  #oldLabels(): IndexLabels | undefined {
    if (this.#bug === 'otherCode') return [index]
    return this.#random.chance(0.5) ? undefined : [otherIndex, 'z']
  }

  #shareOf(transactions: readonly Transaction[], group: number): Operation[] {
    const share = transactions.flatMap(({ checks, rows }) => [
      ...(checks[group] === undefined ? [] : [checks[group]]),
      ...rows.filter(({ key }) => this.#groupOf(key) === group),
    ])
    return this.#bug === 'batchOrder'
      ? share.sort((a, b) => Number('ranges' in b) - Number('ranges' in a))
      : share
  }

  /** A session routes the same operations by the current map, so only their positions tell that they precede a move. */
  *#commit(tx: string, transactions: readonly Transaction[]): Generator<void> {
    const epoch = this.#epoch
    const groups = this.#random.chance(0.5) ? [0, 1] : [1, 0]
    const [own, other] = groups
      .map(group => ({ shard: this.#shards[group] as OneShard, share: this.#shareOf(transactions, group) }))
      .filter(({ share }) => share.length > 0)
    if (own === undefined) throw new Error('each transaction reads or writes')
    const votes: YesVote[] = []
    if (other !== undefined) {
      const vote = this.#planted(other.shard, () => other.shard.prepare(tx, other.share, { epoch }))
      if (vote.vote === 'locked') this.reached.add('locked')
      if (vote.vote !== 'yes') return
      votes.push({ group: 'other', prepared: vote.prepared, results: [] })
      yield
    }
    const decision = this.#planted(own.shard, () =>
      other ? own.shard.decide(tx, own.share, { epoch, votes }) : own.shard.execute(tx, own.share, { epoch }),
    )
    const hasCommitted = decision.status === 'decided' && decision.outcome.status === 'committed'
    if (hasCommitted) this.#onCommitted(tx, transactions, other ? 'decide' : 'execute')
    for (const { prepared } of votes) {
      yield
      if (hasCommitted) other?.shard.commit(tx, prepared)
      else other?.shard.abort(tx)
    }
  }

  #onCommitted(tx: string, transactions: readonly Transaction[], kind: Reached): void {
    this.reached.add(kind)
    if (transactions.length > 1) this.reached.add('shared')
    if (this.#shards.some(({ store }) => (store.get(rowKey.labels) as { first: number }).first > 0))
      this.reached.add('eviction')
    for (const { query, seen, write, traits } of transactions) {
      const result = resultOf(this.#truth, query)
      if (result !== seen)
        this.violation ??= `${tx} read ${seen} instead of ${result} for ${JSON.stringify(query)}`
      if (write?.[1] !== undefined) this.#truth.set(write[0], write[1])
      else if (write !== undefined) this.#truth.delete(write[0])
      for (const trait of traits) this.reached.add(trait)
      this.commits += 1
    }
  }

  /** Applies a command to a store from which the planted bug has removed what its rule needs. */
  #planted<Result>(shard: OneShard, apply: () => Result): Result {
    const bug = this.#bug
    const prepared = bug === 'preparedWrites' ? [...table.prepared(shard.store).scan()] : []
    shard.edit(store => {
      const marked =
        bug === 'evictedLabels' ? `${rowKey.labels}:app/cars` : bug === 'movedShard' && rowKey.labels
      if (marked && store.has(marked))
        store.put(marked, { ...(store.get(marked) as object), lowWaterMark: 0 })
      if (bug === 'preparedRanges')
        for (const [name] of [...table.ranges(store).scan()]) table.ranges(store).delete(name)
      for (const [tx, share] of prepared) table.prepared(store).put(tx, { ...share, operations: [] })
    })
    const result = apply()
    shard.edit(store => {
      for (const [tx, share] of prepared) table.prepared(store).put(tx, share)
    })
    return result
  }

  /** Replicas can be read in any state of the move, in which a row may be in both groups or in neither. */
  #move(): void {
    const from = this.#middleOwner
    const [source, target] = [this.#shards[from], this.#shards[1 - from]] as [OneShard, OneShard]
    const since = this.#epoch + 1
    const moving: MovingShard = {
      ...{ shard: 'middle', keyspace: 'app', from: quarter, to: 2 * quarter },
      group: names[1 - from] as string,
      source: { group: names[from] as string, since },
    }
    if (isInUse(source.store, moving)) return
    this.#assign(moving)
    let after: Portion['after'] = null
    do {
      const portion = rowsAfter(source.store, moving, after)
      target.apply({
        type: 'adopt',
        since,
        ...portion,
        position: source.index(),
        timeMs: source.clock.timeMs,
      })
      this.#replicate()
      source.apply({ type: 'release', since, after, last: portion.last, to: 'n1/learner/app.0' as never })
      after = portion.last
    } while (after !== null)
    this.#middleOwner = 1 - from
    this.#assign()
    this.reached.add('move')
  }

  #assign(moving?: MovingShard): void {
    const epoch = ++this.#epoch
    const shards = [0, quarter, 2 * quarter].map((from, at, bounds) => {
      const group = names[[0, this.#middleOwner, 1][at] as number] as string
      return { shard: `app.${at}`, group, keyspace: 'app', from, to: bounds[at + 1] ?? 4 * quarter }
    })
    for (const [at, shard] of this.#shards.entries()) {
      const own = shards.filter(({ group, from }) => group === names[at] && from !== moving?.from)
      const assignment: Assignment = { epoch, shards: own, groups: {}, ...(moving && { moving }) }
      shard.apply({ type: 'assign', assignment })
    }
    if (moving !== undefined) this.#replicate()
  }
}
