/** Rows whose state is a text. The store compares them as their trees, so replicas need this code without the library. */
import type { Json } from '../actor.ts'
import { fromText } from './text.ts'
import { guardVersion, tag } from './tree.ts'

/** The argument may be any value of the store. Its text may be malformed. */
export function isTextRow(value: unknown): value is { readonly $text: string } {
  const row = value as Readonly<Record<string, unknown>> | null | undefined
  return typeof row?.$text === 'string' && row.state === undefined && row.taggedForm === undefined
}

/** [VL11] What an operator sees of any value of the store. `apply` uses it, so another result needs a cluster version (RM10). */
export function shownValue<Value>(value: Value): Value {
  if (!isTextRow(value)) return value
  const { $text, ...others } = value as {
    readonly $text: string
    readonly form?: Json
    readonly outbox?: Json
  }
  const state = fromText($text)
  if (state === undefined) return value
  // [VL9] Only a state with a date becomes a text, so its tree has tags.
  const tree = { state: tag(state), ...others, form: guardVersion, taggedForm: others.form ?? 1 }
  return (others.outbox ? { ...tree, outbox: tag(others.outbox) } : tree) as Value
}
