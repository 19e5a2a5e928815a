/** Derives which node led each group, and how its leadership ended. */
import { downtimeKindOf } from './downtime.ts'
import type { EventLogNote, Open } from './notes.ts'

/** `moved`: another node took over. `stopped`, `died`: the leader exited. `no majority`: it stepped down. */
export type LeadershipEnd = 'moved' | 'stopped' | 'died' | 'no majority'

export interface Leadership {
  readonly group: string
  readonly node: string
  /** Absent if the election precedes the event log. */
  readonly ballot?: string
  readonly fromMs: number
  /** Absent for the current leader, like `end`. A leadership that a pause interrupted has no `end`. */
  readonly toMs?: number
  readonly end?: LeadershipEnd
}

/** `notes`: the result of `withImplied`. */
export function leadershipsOf(notes: readonly EventLogNote[]): Leadership[] {
  const tracker = new LeadershipTracker()
  for (const note of notes) tracker.add(note)
  return tracker.all
}

class LeadershipTracker {
  readonly all: Open<Leadership>[] = []
  readonly #current = new Map<string, Open<Leadership>>()
  readonly #processes = new Map<string, string>()
  /** Processes that have logged their shutdown. */
  readonly #stopping = new Set<string>()

  add(note: EventLogNote): void {
    const { node, process, actor, name, atMs, attributes } = note
    const group = String(attributes.group)
    if (name === 'vanished' || (node === '' && name === 'ended')) {
      this.#endAll(actor, atMs, downtimeKindOf(note) === 'stopped' ? 'stopped' : 'died')
      return
    }
    const before = this.#processes.get(node) ?? process
    if (node !== '' && before !== process) {
      this.#endAll(node, atMs, this.#stopping.has(before) ? 'stopped' : 'died')
    }
    if (node !== '') this.#processes.set(node, process)
    if (name === 'stops') this.#stopping.add(process)
    if (name === 'leads') this.#start({ group, node, ballot: String(attributes.ballot), fromMs: atMs })
    else if (name === 'lost the lead' && this.#current.get(group)?.node === node) {
      const stepDown = this.#stopping.has(process) ? 'stopped' : 'no majority'
      this.#end(group, atMs, attributes.why === 'preempted' ? 'moved' : stepDown)
    } else if (name === 'second' && !this.#stopping.has(process)) {
      for (const led of ledGroups(attributes)) {
        if (!this.#current.has(led)) this.#start({ group: led, node, fromMs: atMs })
      }
    }
  }

  #start(term: Open<Leadership>): void {
    const before = this.#current.get(term.group)
    // A saved recording also contains the node's own note of the same election.
    if (before !== undefined && before.node === term.node && before.ballot === term.ballot) return
    this.#end(term.group, term.fromMs, 'moved')
    this.all.push(term)
    this.#current.set(term.group, term)
  }

  #end(group: string, atMs: number, end: LeadershipEnd): void {
    const term = this.#current.get(group)
    if (term === undefined) return
    this.#current.delete(group)
    term.toMs = atMs
    term.end = end
  }

  #endAll(node: string, atMs: number, end: LeadershipEnd): void {
    for (const term of [...this.#current.values()]) {
      if (term.node === node) this.#end(term.group, atMs, end)
    }
  }
}

/** The groups that a node leads according to a sample. This reveals leaders elected before the event log starts. */
export function ledGroups({ groups }: EventLogNote['attributes']): string[] {
  return Object.entries((groups ?? {}) as Record<string, { leads?: number }>).flatMap(([group, { leads }]) =>
    leads === 1 ? [group] : [],
  )
}
