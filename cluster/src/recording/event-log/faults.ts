/** Derives the periods of injected faults. */
import { killedByFault } from './downtime.ts'
import { faultText } from './fault-text.ts'
import type { EventLogNote, Open } from './notes.ts'

export interface Fault {
  /** As in `cluster fault list`. */
  readonly text: string
  readonly fromMs: number
  /** Absent while it is active. */
  readonly toMs?: number
  /** The fault request. */
  readonly order: EventLogNote['attributes']
  /** Present for a rule that was sent directly to this node. */
  readonly node?: string
}

/** `notes`: the result of `withImplied`. */
export function faultsOf(notes: readonly EventLogNote[]): Fault[] {
  const faults = new FaultTracker(notes)
  for (const note of notes) faults.add(note)
  return faults.all
}

class FaultTracker {
  readonly all: Open<Fault>[] = []
  readonly #active = new Map<string, Open<Fault>>()
  /** The IDs of the launcher's faults. */
  readonly #launched: ReadonlySet<string>
  #launcher: EventLogNote | undefined

  constructor(notes: readonly EventLogNote[]) {
    this.#launched = new Set(notes.filter(({ node, name }) => node === '' && name === 'fault').map(idOf))
  }

  add(note: EventLogNote): void {
    const { node, process, actor, name, atMs, attributes } = note
    if (node === '') {
      if (this.#launcher !== undefined && this.#launcher.process !== process) this.#endAll()
      this.#launcher = note
    }
    if (name === 'vanished' || name === 'stops' || name === 'fails') this.#endRules(node, atMs)
    else if (node === '' && name === 'ended') this.#endRules(actor, atMs)
    // A launcher's fault lasts until the last node has removed its part, which the launcher logs.
    if (name.startsWith('fault') && node !== '' && this.#launched.has(idOf(note))) return
    if (name === 'fault') this.#inject(note)
    else if (name === 'fault over') this.#end(this.#keyOf(note), atMs)
    else if (name === 'paused') this.#start(`process ${actor}`, `pause ${actor}`, note)
    else if (name === 'ended' && attributes.why === killedByFault) {
      this.#end(`process ${actor}`, atMs)
      this.#start(`process ${actor}`, `kill ${actor}`, note)
    } else if (name === 'starts' || name === 'resumed') this.#end(`process ${actor}`, atMs)
  }

  /** A rule that was sent directly to a node is a fault of its own. */
  #keyOf(note: EventLogNote): string {
    return note.node === '' ? idOf(note) : `${note.attributes.id} on ${note.node}`
  }

  #inject(note: EventLogNote): void {
    const { node, atMs, attributes } = note
    const key = this.#keyOf(note)
    // A rule replaces one with the same ID.
    this.#end(key, atMs)
    const fault = this.#start(key, String(attributes.text ?? faultText(attributes, false)), note)
    if (node !== '') fault.node = node
  }

  #start(id: string, text: string, { atMs, attributes }: EventLogNote): Open<Fault> {
    const fault: Open<Fault> = { text, fromMs: atMs, order: attributes }
    this.all.push(fault)
    this.#active.set(id, fault)
    return fault
  }

  /** A node keeps its rules only in memory. */
  #endRules(node: string, atMs: number): void {
    for (const [key, fault] of this.#active) if (fault.node === node) this.#end(key, atMs)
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
