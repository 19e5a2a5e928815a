/** Who led which group, and how each lead ended. */
import { downKindOf } from './downtime.ts'
import type { TapeNote } from './notes.ts'

/** `moved`: another node leads now. `stopped`, `died`: its node ended. `no majority`: it gave up. */
export type LeadEnd = 'moved' | 'stopped' | 'died' | 'no majority'

export interface Lead {
  readonly group: string
  readonly node: string
  /** Absent if the lead began before the tape. */
  readonly ballot?: string
  readonly fromMs: number
  /** Absent while it lasts, like `end`. */
  readonly toMs?: number
  readonly end?: LeadEnd
}
type OpenLead = { -readonly [Name in keyof Lead]: Lead[Name] }

/** `notes`: with the implied ones, in the order of time. */
export function leadsOf(notes: readonly TapeNote[]): Lead[] {
  const leads = new Leads()
  for (const note of notes) leads.take(note)
  return leads.all
}

class Leads {
  readonly all: OpenLead[] = []
  readonly #current = new Map<string, OpenLead>()
  readonly #processes = new Map<string, string>()
  /** Processes that said that they stop. */
  readonly #stopping = new Set<string>()

  take(note: TapeNote): void {
    const { node, process, actor, name, atMs, attributes } = note
    const group = String(attributes.group)
    if (name === 'vanished' || (node === '' && name === 'ended')) {
      this.#endAll(actor, atMs, downKindOf(note) === 'stopped' ? 'stopped' : 'died')
      return
    }
    const before = this.#processes.get(node) ?? process
    if (node !== '' && before !== process) {
      this.#endAll(node, atMs, this.#stopping.has(before) ? 'stopped' : 'died')
    }
    if (node !== '') this.#processes.set(node, process)
    if (name === 'stops') this.#stopping.add(process)
    if (name === 'leads') this.#begin({ group, node, ballot: String(attributes.ballot), fromMs: atMs })
    else if (name === 'lost the lead' && this.#current.get(group)?.node === node) {
      const isStopping = this.#stopping.has(process)
      this.#end(
        group,
        atMs,
        attributes.why === 'preempted' ? 'moved' : isStopping ? 'stopped' : 'no majority',
      )
    } else if (name === 'second' && !this.#stopping.has(process)) {
      for (const led of ledIn(attributes)) {
        if (!this.#current.has(led)) this.#begin({ group: led, node, fromMs: atMs })
      }
    }
  }

  #begin(lead: OpenLead): void {
    const before = this.#current.get(lead.group)
    // Saved recordings also have what the node itself noted of the same lead.
    if (before !== undefined && before.node === lead.node && before.ballot === lead.ballot) return
    this.#end(lead.group, lead.fromMs, 'moved')
    this.all.push(lead)
    this.#current.set(lead.group, lead)
  }

  #end(group: string, atMs: number, end: LeadEnd): void {
    const lead = this.#current.get(group)
    if (lead === undefined) return
    this.#current.delete(group)
    lead.toMs = atMs
    lead.end = end
  }

  #endAll(node: string, atMs: number, end: LeadEnd): void {
    for (const lead of [...this.#current.values()]) {
      if (lead.node === node) this.#end(lead.group, atMs, end)
    }
  }
}

/** The groups that the node leads, as its line says: for leads that began before the tape. */
export function ledIn({ groups }: TapeNote['attributes']): string[] {
  return Object.entries((groups ?? {}) as Record<string, { leads?: number }>).flatMap(([group, { leads }]) =>
    leads === 1 ? [group] : [],
  )
}
