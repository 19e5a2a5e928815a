/** Derives the periods of injected faults, and of the isolation that partitions cause. */
import type { Json } from '@synod/runtime/protocol'
import { killedByFault } from './downtime.ts'
import type { EventLogNote, Open } from './notes.ts'

export interface Fault {
  /** As in `cluster fault list`. */
  readonly text: string
  readonly fromMs: number
  /** Absent while it is active. */
  readonly toMs?: number
  /** The fault request. */
  readonly order: EventLogNote['attributes']
}

/** `notes`: the result of `withImplied`. */
export function faultsOf(notes: readonly EventLogNote[]): Fault[] {
  const faults = new FaultTracker()
  for (const note of notes) faults.add(note)
  return faults.all
}

class FaultTracker {
  readonly all: Open<Fault>[] = []
  readonly #active = new Map<string, Open<Fault>>()
  #launcher: EventLogNote | undefined

  add(note: EventLogNote): void {
    const { node, process, actor, name, atMs, attributes } = note
    if (node === '') {
      if (this.#launcher !== undefined && this.#launcher.process !== process) this.#endAll()
      this.#launcher = note
    }
    if (name === 'fault') this.#inject(note)
    else if (name === 'fault over') this.#end(idOf(note), atMs)
    else if (name === 'paused') this.#start(`process ${actor}`, `pause ${actor}`, note)
    else if (name === 'ended' && attributes.why === killedByFault) {
      this.#end(`process ${actor}`, atMs)
      this.#start(`process ${actor}`, `kill ${actor}`, note)
    } else if (name === 'starts' || name === 'resumed') this.#end(`process ${actor}`, atMs)
  }

  /** The launcher logs a fault, and each node logs its part. Without a launcher, the first part stands for it. */
  #inject(note: EventLogNote): void {
    const id = idOf(note)
    const text = String(note.attributes.text ?? id)
    const known = this.#active.get(id)
    if (known === undefined) this.#start(id, text, note)
    else if (note.node === '') Object.assign(known, { text, order: note.attributes })
  }

  #start(id: string, text: string, { atMs, attributes }: EventLogNote): void {
    const fault: Open<Fault> = { text, fromMs: atMs, order: attributes }
    this.all.push(fault)
    this.#active.set(id, fault)
  }

  #end(id: string, atMs: number): void {
    const fault = this.#active.get(id)
    if (fault !== undefined) fault.toMs = atMs
    this.#active.delete(id)
  }

  /** Faults end with the launcher that injected them. */
  #endAll(): void {
    for (const id of [...this.#active.keys()]) this.#end(id, this.#launcher?.atMs ?? 0)
  }
}

/** `partition-1/n1-n2` is a part of `partition-1`. */
function idOf({ attributes }: EventLogNote): string {
  return String(attributes.id).replace(/\/.*/, '')
}

export interface Isolation {
  readonly node: string
  readonly fromMs: number
  /** Absent while the node is isolated. */
  readonly toMs?: number
}

/** The periods in which partitions kept a node from receiving from a majority. */
export function isolationsOf(faults: readonly Fault[], nodes: readonly string[]): Isolation[] {
  const partitions = faults.filter(({ order }) => Array.isArray(order.sides))
  const times = partitions.flatMap(({ fromMs, toMs }) => (toMs === undefined ? [fromMs] : [fromMs, toMs]))
  const steps = [...new Set(times)].sort((one, other) => one - other)
  return nodes.flatMap(node => {
    const isolations: Open<Isolation>[] = []
    let isIsolated = false
    for (const atMs of steps) {
      const active = partitions.filter(({ fromMs, toMs = Number.POSITIVE_INFINITY }) => {
        return fromMs <= atMs && atMs < toMs
      })
      const blocked = new Set(active.flatMap(({ order }) => blockedSenders(node, order)))
      const last = isolations.at(-1)
      const wasIsolated = isIsolated
      isIsolated = 2 * (nodes.length - blocked.size) <= nodes.length
      if (isIsolated && !wasIsolated) isolations.push({ node, fromMs: atMs })
      else if (!isIsolated && wasIsolated && last !== undefined) last.toMs = atMs
    }
    return isolations
  })
}

/** The nodes from which `node` cannot receive. A one-way partition blocks only the messages of its first side. */
function blockedSenders(node: string, { sides, oneWay }: Fault['order']): Json[] {
  const all = (sides as readonly (readonly Json[])[]).map(side => [...side])
  const own = all.findIndex(side => side.includes(node))
  if (own < 0 || (oneWay === true && own === 0)) return []
  return oneWay === true ? (all[0] ?? []) : all.filter((_, at) => at !== own).flat()
}
