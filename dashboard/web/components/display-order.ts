/** Views send lists as records, in which each entry has its position as `place`. */
type Placed = Readonly<Record<string, { readonly place: number }>>

/** Sorts the record's keys, or the given names, into display order. */
export function inDisplayOrder(
  entries: Placed,
  names: readonly string[] = Object.keys(entries),
): readonly string[] {
  return names.toSorted((one, other) => (entries[one]?.place ?? 0) - (entries[other]?.place ?? 0))
}
