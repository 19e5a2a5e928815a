/** Deliberate faults with their begin and end, and the nodes that they cut off. */
import type { Json } from '@synod/runtime/protocol'
import { killedByFault } from './downtime.ts'
import type { TapeNote } from './notes.ts'

export interface Fault {
  /** As in `cluster fault list`. */
  readonly text: string
  readonly fromMs: number
  /** Absent while it is active. */
  readonly toMs?: number
  readonly order: TapeNote['attributes']
}
type OpenFault = { -readonly [Name in keyof Fault]: Fault[Name] }

/** `notes`: with the implied ones, in the order of time. */
export function faultsOf(notes: readonly TapeNote[]): Fault[] {
  const faults = new Faults()
  for (const note of notes) faults.take(note)
  return faults.all
}

class Faults {
  readonly all: OpenFault[] = []
  readonly #active = new Map<string, OpenFault>()
  #launcher: TapeNote | undefined

  take(note: TapeNote): void {
    const { node, process, actor, name, atMs, attributes } = note
    if (node === '') {
      if (this.#launcher !== undefined && this.#launcher.process !== process) this.#endAll()
      this.#launcher = note
    }
    if (name === 'fault') this.#order(note)
    else if (name === 'fault over') this.#end(idOf(note), atMs)
    else if (name === 'paused') this.#begin(`process ${actor}`, `pause ${actor}`, note)
    else if (name === 'ended' && attributes.why === killedByFault) {
      this.#end(`process ${actor}`, atMs)
      this.#begin(`process ${actor}`, `kill ${actor}`, note)
    } else if (name === 'starts' || name === 'resumed') this.#end(`process ${actor}`, atMs)
  }

  /** The launcher orders a fault, and nodes note their parts of it. Without a launcher, the first part counts. */
  #order(note: TapeNote): void {
    const id = idOf(note)
    const text = String(note.attributes.text ?? id)
    const known = this.#active.get(id)
    if (known === undefined) this.#begin(id, text, note)
    else if (note.node === '') Object.assign(known, { text, order: note.attributes })
  }

  #begin(id: string, text: string, { atMs, attributes }: TapeNote): void {
    const fault: OpenFault = { text, fromMs: atMs, order: attributes }
    this.all.push(fault)
    this.#active.set(id, fault)
  }

  #end(id: string, atMs: number): void {
    const fault = this.#active.get(id)
    if (fault !== undefined) fault.toMs = atMs
    this.#active.delete(id)
  }

  /** Faults end with the launcher that ordered them. */
  #endAll(): void {
    for (const id of [...this.#active.keys()]) this.#end(id, this.#launcher?.atMs ?? 0)
  }
}

/** `partition-1/n1-n2` is a part of `partition-1`. */
function idOf({ attributes }: TapeNote): string {
  return String(attributes.id).replace(/\/.*/, '')
}

export interface Cut {
  readonly node: string
  readonly fromMs: number
  /** Absent while it lasts. */
  readonly toMs?: number
}

/** The times when partitions left a node without a majority that it hears. */
export function cutsOf(faults: readonly Fault[], nodes: readonly string[]): Cut[] {
  const partitions = faults.filter(({ order }) => Array.isArray(order.sides))
  const moments = partitions.flatMap(({ fromMs, toMs }) => (toMs === undefined ? [fromMs] : [fromMs, toMs]))
  const steps = [...new Set(moments)].sort((one, other) => one - other)
  return nodes.flatMap(node => {
    const cuts: { -readonly [Name in keyof Cut]: Cut[Name] }[] = []
    let isCut = false
    for (const atMs of steps) {
      const active = partitions.filter(({ fromMs, toMs = Number.POSITIVE_INFINITY }) => {
        return fromMs <= atMs && atMs < toMs
      })
      const missed = new Set(active.flatMap(({ order }) => missedBy(node, order)))
      const last = cuts.at(-1)
      const wasCut = isCut
      isCut = 2 * (nodes.length - missed.size) <= nodes.length
      if (isCut && !wasCut) cuts.push({ node, fromMs: atMs })
      else if (!isCut && wasCut && last !== undefined) last.toMs = atMs
    }
    return cuts
  })
}

/** The nodes that a partition keeps from being heard by `node`. One way only: the first side is not heard. */
function missedBy(node: string, { sides, oneWay }: Fault['order']): Json[] {
  const all = (sides as readonly (readonly Json[])[]).map(side => [...side])
  const own = all.findIndex(side => side.includes(node))
  if (own < 0 || (oneWay === true && own === 0)) return []
  return oneWay === true ? (all[0] ?? []) : all.filter((_, at) => at !== own).flat()
}
