/** What to keep of a recording: the transactions, calls and slots of some requests, within a span of time. */
import { batchSteps } from '../actor.ts'
import { getOrCreate } from '../lookup.ts'
import { flags, kinds } from './format/layout.ts'
import type { RawBlock, RawRecord } from './format/raw-block.ts'
import { NumberSet } from './number-set.ts'

/** The sets of a block's texts, by the number of the text. */
type Indexed = readonly (NumberSet | undefined)[]

/** Owner → numbers: session → transactions, asker → calls, group → slots. */
export type Numbers = Map<string, NumberSet>

/** Notes that may explain any request that was in progress. */
const causes: ReadonlySet<string> = new Set([
  'leads',
  'lost the lead',
  'hands over',
  'link down',
  'no quorum',
])

class Stories {
  readonly transactions: Numbers = new Map()
  readonly calls: Numbers = new Map()
  readonly slots: Numbers = new Map()
}

export class Selection extends Stories {
  /** What this node found out, and the others do not know yet. */
  readonly news = new Stories()
  /** Events of this node. */
  readonly events = new NumberSet()
  /** Events that are about several transactions, one of them ours: of those, what they sent is not ours alone. */
  readonly #shared = new NumberSet()
  readonly #sending = new NumberSet()
  /** Of the block that is being read: strings would take too long. */
  #block: RawBlock | undefined
  #byText: Readonly<Record<keyof Stories, Indexed>> = { transactions: [], calls: [], slots: [] }
  /** Keep every record of the time. */
  all = false
  /** Keep every note, and not only those that usually explain a request. */
  allNotes = false

  has(block: RawBlock, record: RawRecord): boolean {
    const { transaction, call, slot } = record
    if (this.all) return true
    if (block !== this.#block) this.#index(block)
    if (transaction > 0 && names(this.#byText.transactions, block, record, transaction)) return true
    if (call > 0 && names(this.#byText.calls, block, record, call)) return true
    if (slot > 0 && this.#hasSlot(block, record)) return true
    if (record.kind === kinds.committed) return false
    if (record.kind === kinds.note && (this.allNotes || causes.has(block.text(record.at + 4)))) return true
    const event = block.event(record)
    return this.events.has(event) || (record.kind === kinds.sent ? this.#sending : this.#shared).has(event)
  }

  /** Follows a request on its own node: its events cause others, which name its calls and transactions. */
  follow(block: RawBlock, record: RawRecord): void {
    const { kind, transaction, call } = record
    if (kind === kinds.concerns && block.text(record.at + 4) === batchSteps.queued) {
      if (this.events.has(block.event(record)))
        this.found('transactions', block.text(transaction), block.number(record, transaction))
      return
    }
    if (kind !== kinds.handled && kind !== kinds.sent && kind !== kinds.replied) return
    const isCaused = this.events.has(kind === kinds.handled ? block.cause(record) : block.event(record))
    // Events about the log serve many requests at once. They are found by their slots.
    const isShared = transaction + call === 0 && (record.flags & (flags.slot | flags.term)) !== 0
    const isNamed = transaction + call > 0 && this.has(block, record)
    if (isShared || !(isCaused || isNamed)) return
    if (kind === kinds.handled) this.events.add(block.event(record))
    if (transaction > 0)
      this.found('transactions', block.text(transaction), block.number(record, transaction))
    if (call > 0) this.found('calls', block.text(call), block.number(record, call))
  }

  /** Finds the events and slots that the transactions share with others. Only the leader of a group knows the slots. */
  findShared(block: RawBlock, record: RawRecord): void {
    const { kind, at, transaction, slot } = record
    if (kind !== kinds.concerns || transaction === 0) return
    if (block !== this.#block) this.#index(block)
    if (!names(this.#byText.transactions, block, record, transaction)) return
    this.#shared.add(block.event(record))
    const step = block.text(at + 4)
    if (slot === 0) this.#sending.add(block.event(record))
    else if (step === batchSteps.called) this.found('calls', block.text(at + 3), block.long(slot))
    else if (step !== batchSteps.queued) this.found('slots', groupOf(block.text(at + 3)), block.long(slot))
  }

  /** Adds what another node has found. */
  merge({ news }: Selection): void {
    for (const kind of ['transactions', 'calls', 'slots'] as const) {
      for (const [owner, numbers] of news[kind]) for (const number of numbers) add(this[kind], owner, number)
    }
    this.#block = undefined
  }

  /** Adds a transaction, call or slot, which the other nodes must learn of too. */
  found(kind: keyof Stories, owner: string, number: number): void {
    const known = this[kind].get(owner)
    if (known?.has(number) === true) return
    if (known === undefined) this.#block = undefined
    add(this[kind], owner, number)
    add(this.news[kind], owner, number)
  }

  #hasSlot(block: RawBlock, { kind, at, slot }: RawRecord): boolean {
    const actor = block.word(kind === kinds.handled || kind === kinds.sent ? at + 4 : at + 3)
    return this.#byText.slots[actor]?.has(block.long(slot)) === true
  }

  #index(block: RawBlock): void {
    this.#block = block
    this.#byText = {
      transactions: block.texts.map(text => this.transactions.get(text)),
      calls: block.texts.map(text => this.calls.get(text)),
      slots: block.texts.map(text => this.slots.get(groupOf(text))),
    }
  }
}

/** Adds a number of this owner. */
export function add(numbers: Numbers, owner: string, number: number): void {
  getOrCreate(numbers, owner, () => new NumberSet()).add(number)
}

function names(sets: Indexed, block: RawBlock, record: RawRecord, part: number): boolean {
  return sets[block.word(part)]?.has(block.number(record, part)) === true
}

/** `n1/acceptor/orders.0` → `orders.0` */
function groupOf(address: string): string {
  return address.slice(address.lastIndexOf('/') + 1)
}
