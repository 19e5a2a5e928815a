/** A run in words: one sentence for each step, as the protocol itself notes it. */
import { nodeOf } from '@synod/runtime/protocol'
import type { Flight, Move } from '@synod/runtime/search'

interface Named {
  readonly type?: string
  /** That is written: `write 11`. */
  readonly value?: unknown
  /** In the wish of a customer: `Ann: 100`. */
  readonly who?: string
  readonly amount?: number
}

export function nameOf({ message }: Flight): string {
  const { type = 'message', value, who, amount } = (message ?? {}) as Named
  if (amount !== undefined && who !== undefined) return `${who}: ${amount}`
  return typeof value === 'number' ? `${type} ${value}` : type
}

/** Machines are things, and people have names: `the shop`, `Ann`. */
export function spokenOf(machine: string): string {
  return /^[A-Z]/.test(machine) ? machine : `the ${machine}`
}

/** `1 step`, `9 steps`. */
export function stepsText(steps: number): string {
  return `${steps} ${steps === 1 ? 'step' : 'steps'}`
}

export function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1)
}

export function sentenceOf(move: Move<unknown>): string {
  return `${capital(clauseOf(move))}.`
}

function clauseOf({ step, outcome }: Move<unknown>): string {
  if (step.kind === 'lose') return `a message to ${spokenOf(nodeOf(step.flight.to))} is lost`
  const who = spokenOf(step.node)
  if (step.kind === 'leave') return `${who} crashes permanently`
  if (step.kind === 'crash') return `${who} crashes and restarts`
  if (step.kind === 'commit') return `${who} completes a commit`
  const notes = (outcome?.notes ?? []).map(({ name }) => name)
  if (notes.length > 0) return `${who} ${notes.join('. It ')}`
  const heard =
    step.kind === 'timer'
      ? 'times out'
      : `receives \`${nameOf(step.flight)}\` from ${spokenOf(nodeOf(step.flight.from))}`
  const sent = [...new Set((outcome?.sent ?? []).map(nameOf))].map(name => `\`${name}\``)
  return `${who} ${heard}${sent.length === 0 ? '' : ` and sends ${sent.join(', ')}`}`
}
