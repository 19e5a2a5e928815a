/** The text of a step in a lesson: one sentence, from the protocol's own notes if it has any. */

import { capitalized, counted } from '@synod/cluster/text/format.ts'
import { nodeOf } from '@synod/runtime/protocol'
import type { Flight, Move } from '@synod/runtime/search'

interface MessageFields {
  readonly type?: string
  /** The written value: `write 11`. */
  readonly value?: unknown
  /** The customer of a purchase: `Ann: 100`. */
  readonly who?: string
  readonly amount?: number
}

export function nameOf({ message }: Flight): string {
  const { type = 'message', value, who, amount } = (message ?? {}) as MessageFields
  if (amount !== undefined && who !== undefined) return `${who}: ${amount}`
  return typeof value === 'number' ? `${type} ${value}` : type
}

/** Adds an article, except to the name of a person: `the shop`, `Ann`. */
export function machineText(machine: string): string {
  return /^[A-Z]/.test(machine) ? machine : `the ${machine}`
}

export function stepsText(steps: number): string {
  return counted(steps, 'step')
}

export function sentenceOf(move: Move<unknown>): string {
  return `${capitalized(clauseOf(move))}.`
}

function clauseOf({ step, outcome }: Move<unknown>): string {
  if (step.kind === 'lose') return `a message to ${machineText(nodeOf(step.flight.to))} is lost`
  const who = machineText(step.node)
  if (step.kind === 'leave') return `${who} crashes permanently`
  if (step.kind === 'crash') return `${who} crashes and restarts`
  if (step.kind === 'commit') return `${who} completes a commit`
  const notes = (outcome?.notes ?? []).map(({ name }) => name)
  if (notes.length > 0) return `${who} ${notes.join('. It ')}`
  const trigger =
    step.kind === 'timer'
      ? 'times out'
      : `receives \`${nameOf(step.flight)}\` from ${machineText(nodeOf(step.flight.from))}`
  const sent = [...new Set((outcome?.sent ?? []).map(nameOf))].map(name => `\`${name}\``)
  return `${who} ${trigger}${sent.length === 0 ? '' : ` and sends ${sent.join(', ')}`}`
}
