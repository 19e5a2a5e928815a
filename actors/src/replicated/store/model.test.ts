/** Compares a store with a plain map, under random interleavings of everything that can happen to it. */
import { deepStrictEqual as same } from 'node:assert'
import { type StateBatch, StorageError } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { applyBatch, encodeBatch } from '../machine-host.ts'
import type { ReadonlyStore, Store } from '../state-machine.ts'
import { checkStore } from './check.ts'
import { observe, reportChanges } from './data.ts'
import { freeze, nextBatch, thaw, unfreeze } from './file.ts'
import { localTable } from './local.ts'
import { ringSize } from './sequence-ring.ts'
import { type StoreSnapshot, snapshotStore } from './snapshot.ts'
import { diskStore, noLimits } from './store.fixture.ts'
import { getNumbered, namesIn, StoreReader, setNumbered } from './store.ts'

type Rows = Map<string, unknown>
const numbers = [1, 33, 34, 35, 36, ringSize + 34]
const hotKeys = ['', 'l/a', 'l/b', 'm', 'v', 'v/', 'v/1', 'v/1\0', 'v/\ud83d', 'v/\uffff', 'v0']
const keys = [
  ...hotKeys,
  ...numbers.flatMap(number => [`r/a:${number}`, `r/b:${number}`]),
  ...Array.from({ length: 30 }, (_, at) => `v/${at}x`),
]
const batch = encodeBatch({ timeMs: 1, wallMs: 1, commands: [0] })

function between(rows: Rows, from = '', to?: string) {
  return [...rows]
    .filter(([key]) => key >= from && (to === undefined || key < to))
    .sort(([a], [b]) => (a < b ? -1 : 1))
}

class Model {
  readonly disk = diskStore()
  data = this.disk.data
  rows: Rows = new Map()
  frozen: Rows = new Map()
  durable: Rows = new Map()
  /** Batches that the file has yet to commit. */
  batches: StateBatch[] = []
  phase: 'idle' | 'writing' | 'committing' | 'committed' = 'idle'
  capture: { rows: StoreSnapshot; expected: Rows } | undefined
  scan: { rows: Iterator<unknown>; from: string } | undefined
  seed: number
  readonly seen: Set<string>

  constructor(seed: number, seen: Set<string>) {
    this.seed = seed
    this.seen = seen
    this.mirror()
  }

  below(limit: number) {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.seed / 2 ** 32) * limit)
  }
  pick<Item>(items: readonly Item[]) {
    return items[this.below(items.length)] as Item
  }
  key() {
    return this.pick(this.pick([hotKeys, keys, keys]))
  }

  /** Copies the disk tables into the local table, as an index would. */
  mirror() {
    for (const kind of ['r', 'v']) {
      observe(this.data, kind, (name, before, after, data) => {
        const key = `${kind}/${name}`
        if (this.below(3) === 0) same(localTable(data).get(key), before)
        localTable(data).put(key, after, before === undefined && this.below(2) === 0)
      })
    }
  }

  change(store: Store) {
    const value = this.pick([undefined, null, { n: this.seed }, this.seed])
    let key = this.key()
    if (this.below(4) === 0) {
      const [owner, number] = [this.pick(['a', 'b']), this.pick(numbers)]
      key = `r/${owner}:${number}`
      same(getNumbered(store.table('r'), owner, number), this.rows.get(key))
      setNumbered(store.table('r'), owner, number, value)
    } else if (value === undefined) store.delete(key)
    else store.put(key, value)
    if (value === undefined) this.rows.delete(key)
    else this.rows.set(key, value)
  }

  command() {
    const before = new Map(this.rows)
    const fails = this.below(5) === 0
    const apply = (store: Store) => {
      for (let left = this.below(8); left >= 0; left--) {
        this.change(store)
        if (this.below(6) === 0) this.continueScan()
      }
      if (fails) throw new Error('undo')
    }
    const host = { store: this.data, applied: 0, index: 0, timeMs: 0, digest: 0 }
    applyBatch(host, { name: 'model', apply }, batch, (_, applied) =>
      same(applied, fails ? { ok: false, failed: 'Error: undo' } : { ok: true, result: undefined }),
    )
    if (fails) this.rows = before
  }

  continueScan() {
    const from = this.key()
    this.scan ??= { rows: new StoreReader(this.data).scan(from)[Symbol.iterator](), from }
    const { scan } = this
    this.scan = undefined
    const [expected] = between(this.rows, scan.from)
    same(scan.rows.next().value, expected)
    if (expected !== undefined) this.scan = { rows: scan.rows, from: `${expected[0]}\0` }
  }

  compare(store: ReadonlyStore = new StoreReader(this.data), rows = this.rows) {
    const [from, to] = [this.key(), this.pick([undefined, this.key()])]
    same(store.get(from), rows.get(from))
    same([...store.scan(from, to)], between(rows, from, to))
    const names = between(rows, 'v/', 'v0').map(([key]) => key.slice(2))
    same(
      [[...namesIn(store.table('v'), '')], store.table('v').size, store.size],
      [names, names.length, rows.size],
    )
  }

  compareLocal() {
    reportChanges(this.data, 'r')
    const range = { from: this.key(), to: this.pick([undefined, this.key()]), reverse: this.below(2) === 0 }
    const expected = between(this.rows, range.from, range.to).filter(([key]) => /^[rv]\//.test(key))
    same([...localTable(this.data).scan(range)], range.reverse ? expected.reverse() : expected)
  }

  advanceCheckpoint() {
    if (this.phase === 'idle') {
      freeze(this.data, this.rows.size)
      this.frozen = new Map(this.rows)
      this.phase = 'writing'
    } else if (this.phase === 'writing' && this.below(8) === 0) {
      unfreeze(this.data)
      this.phase = 'idle'
    } else if (this.phase === 'writing') {
      const next = nextBatch(this.data, { ...noLimits, maxRows: this.pick([5, 100]) }) as StateBatch
      this.batches.push(next)
      if (next.commit) this.phase = 'committing'
    } else if (this.phase === 'committing') {
      for (const one of this.batches.splice(0)) this.disk.file.writeSync(one)
      this.durable = this.frozen
      this.phase = 'committed'
    } else {
      thaw(this.data)
      this.phase = 'idle'
    }
  }

  useCapture() {
    const { capture } = this
    if (capture !== undefined) {
      this.compare(capture.rows.store, capture.expected)
      const from = this.key()
      same([...capture.rows.store.scan(from)], between(capture.expected, from))
      if (this.below(2) === 0) return
      capture.rows.release()
    }
    this.capture = { rows: snapshotStore(this.data), expected: new Map(this.rows) }
    this.seen.add(`capture while ${this.phase}`)
  }

  crash() {
    const { data, meta = 0 } = this.disk.reopen()
    same(meta, this.durable.size)
    Object.assign(this, { data, rows: new Map(this.durable), batches: [], phase: 'idle', scan: undefined })
    this.mirror()
  }

  /** A failed command must throw, and ends the store. After a failed query, the store stays in use. */
  failRead() {
    const { data } = this
    const { file } = this.disk
    let reads = this.below(3)
    const read = () => {
      if (reads-- === 0) throw new Error('I/O error')
      return file
    }
    data.reader = { get: key => read().get(key), page: request => read().page(request) }
    const action = this.pick(['command', 'compare'] as const)
    try {
      this[action]()
      same(reads >= 0, true)
    } catch (error) {
      if (!(error instanceof StorageError)) throw error
      this.seen.add(`read error in ${action}`)
      if (action === 'command') this.crash()
    }
    data.reader = file
  }

  resizeCache() {
    this.disk.budget.cacheBytes = this.pick([0, 700, 3_000, 1e6])
  }
}

const weights = {
  command: 12,
  advanceCheckpoint: 12,
  continueScan: 4,
  compare: 2,
  compareLocal: 2,
  useCapture: 2,
  failRead: 1,
  resizeCache: 1,
  crash: 1,
} as const
const actions = Object.entries(weights).flatMap(([name, weight]) =>
  Array.from({ length: weight }, () => name as keyof typeof weights),
)

test('[RM1, RM3, RM15, RM16, RM17, RM20, RM21, RM22] a store on disk behaves like a map', () => {
  const seen = new Set<string>()
  fc.assert(
    fc.property(fc.noBias(fc.nat()), seed => {
      const model = new Model(seed, seen)
      for (let step = 0; step < 300; step++) {
        model[model.pick(actions)]()
        checkStore(model.data)
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  expect([...seen].sort()).toEqual([
    ...['committed', 'committing', 'idle', 'writing'].map(phase => `capture while ${phase}`),
    'read error in command',
    'read error in compare',
  ])
})
