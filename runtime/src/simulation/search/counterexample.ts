/** Formats a counterexample of the model checker: one line per step, followed by its effects. */
import { decode } from '../../codec.ts'
import type { Step } from './model.ts'
import type { Move } from './moves.ts'

type Formatter = (message: unknown) => string

/** `format` prints a message in the notation of its protocol. */
export function formatCounterexample<Ghost>(
  path: readonly Move<Ghost>[],
  format: Formatter = messageText,
): string[] {
  return path.flatMap((move, at) => [
    `${String(at + 1).padStart(3)}  ${stepText(move.step, format)}`,
    ...effectLines(move, format),
  ])
}

function stepText(step: Step, format: Formatter): string {
  switch (step.kind) {
    case 'deliver': {
      const { flight, node, stays, end } = step
      const copy = stays ? ' (a copy stays in flight)' : ''
      return `${node} gets ${format(flight.message)} from ${flight.from}${copy}${endTexts[end]}`
    }
    case 'lose':
      return `lost: ${format(step.flight.message)} from ${step.flight.from} to ${step.flight.to}`
    case 'timer':
      return `${step.node}: timer ${step.name} of ${step.actor} fires${endTexts[step.end]}`
    case 'commit':
      return `the commit of ${step.node} ends`
    case 'crash':
      return `${step.node} dies between two turns, and starts again`
    case 'leave':
      return `${step.node} dies, and never returns`
  }
}

const endTexts = {
  whole: '',
  running: ', and its commit keeps running',
  beforeCommit: ', and dies before the commit; starts again',
  afterCommit: ', and dies after the commit, before anything that waited for it leaves; starts again',
}

function effectLines<Ghost>({ outcome }: Move<Ghost>, format: Formatter): string[] {
  const sent = Map.groupBy(outcome?.sent ?? [], ({ message }) => format(message))
  return [...sent].map(([text, copies]) => `       sends ${text} to ${copies.map(({ to }) => to).join(', ')}`)
}

/** `prepare {"ballot":{"round":1,"by":"n1.1-a"},"from":1}` */
export function messageText(message: unknown): string {
  const { type, ...rest } = message as { readonly type?: string }
  const fields = JSON.stringify(rest, readable)
  return fields === '{}' ? String(type) : `${type} ${fields}`
}

/** Shows bytes as the value that they encode. */
function readable(this: Readonly<Record<string, unknown>>, key: string, plain: unknown): unknown {
  // `plain` has already been through a Buffer's `toJSON`, so this reads the original value.
  const value = this[key]
  if (value instanceof Map || value instanceof Set) return [...value]
  return value instanceof Uint8Array ? decode(value) : plain
}
