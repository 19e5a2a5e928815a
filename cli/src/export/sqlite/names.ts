/** Turns the names of types and fields into identifiers. */
import { printable } from '@synod/cluster/text/printable.ts'

export interface Named {
  readonly name: string
  /** If names collide, the lowest rank keeps its name. */
  readonly rank: number
}

export function quote(identifier: string): string {
  return `"${identifier.replaceAll('"', '""')}"`
}

/** SQLite ignores the case of ASCII letters only. */
function foldCase(name: string): string {
  return name.replace(/[A-Z]+/g, letters => letters.toLowerCase())
}

/** Appends `_2`, `_3` and so on to names that collide after `fold`. Within a rank, lower case takes precedence. */
export function distinctNames<Item extends Named>(
  items: readonly Item[],
  fold: (name: string) => string = foldCase,
): Map<Item, string> {
  const names = new Map<Item, string>()
  const taken = new Set<string>()
  const claim = (item: Item, suffix: string): void => {
    // A statement cannot contain a NUL character.
    const name = printable(item.name) + suffix
    if (taken.has(fold(name))) return
    taken.add(fold(name))
    names.set(item, name)
  }
  const ordered = items.toSorted((one, other) => one.rank - other.rank || (one.name < other.name ? 1 : -1))
  // A field that is called `key_2` must not lose its name to a renamed one.
  for (const item of ordered) claim(item, '')
  for (const item of ordered) for (let number = 2; !names.has(item); number++) claim(item, `_${number}`)
  return names
}
