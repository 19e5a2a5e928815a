/** What the transactions of a request changed, from the notes that their groups' leaders kept. */
import type { Noted } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import { groupOf } from './names.ts'
import type { Recording } from './recording.ts'

export interface Change {
  readonly group: string
  /** `orders/7` */
  readonly key: string
  /** Of an object: the path of the field that differs, like `address.city`. */
  readonly field?: string
  /** Null: there was none. Missing: too long to be kept. */
  readonly before?: Json
  readonly after?: Json
}

/** [VL11] Converts a stored value for display. */
export type Show = (stored: Json | undefined) => Json | undefined

/** One for each key, or for each field that differs, in the order of the first writes. */
export function changesOf(recording: Recording, transactions: readonly string[], show: Show): Change[] {
  const notes = transactions
    .flatMap(transaction => recording.changed.get(transaction) ?? [])
    .sort((one, other) => recording.at(one) - recording.at(other))
  const byKey = Map.groupBy(notes, ({ actor, attributes }) => `${groupOf(actor)} ${attributes.key}`)
  return [...byKey.values()].flatMap(writes => changeOf(writes, show))
}

/** From the value before the first write to the value after the last one. */
function changeOf(writes: readonly Noted[], show: Show): readonly Change[] {
  const [first] = writes
  if (first === undefined) return []
  const place = { group: groupOf(first.actor), key: String(first.attributes.key) }
  return differences(place, show(first.attributes.before), show(writes.at(-1)?.attributes.after))
}

function differences(place: Change, before: Json | undefined, after: Json | undefined): readonly Change[] {
  if (before !== undefined && JSON.stringify(before) === JSON.stringify(after)) return []
  const [from, to] = [fieldsOf(before), fieldsOf(after)]
  const names = from && to ? [...new Set([...from.keys(), ...to.keys()])] : []
  const fields = names.flatMap(name => {
    const field = place.field === undefined ? name : `${place.field}.${name}`
    return differences({ ...place, field }, from?.get(name) ?? null, to?.get(name) ?? null)
  })
  // Two objects may differ only in the order of their fields.
  if (fields.length > 0 || (from?.size && to?.size)) return fields
  return [{ ...place, ...(before !== undefined && { before }), ...(after !== undefined && { after }) }]
}

/** A missing value has no fields, so that a new object is listed field by field. Undefined for other values. */
function fieldsOf(value: Json | undefined): ReadonlyMap<string, Json> | undefined {
  return typeof value === 'object' && !Array.isArray(value) ? new Map(Object.entries(value ?? {})) : undefined
}
