/**
 * Converts a key to SQLite text. The contract orders rows by UTF-16 code units. SQLite orders them by UTF-8 bytes,
 * and cannot hold a lone surrogate at all. So each unit from U+D7FF up is written as two: U+D7FF and the unit's
 * distance from U+D7FE. The result is well-formed, reversible, and in the same order. Common keys contain no such
 * unit and stay unchanged.
 */
const high = /[\ud7ff-\uffff]/
const mark = 0xd7ff

/** Above every stored key. */
export const aboveAllKeys = '\ue000'

export function storedKey(key: string): string {
  if (!high.test(key)) return key
  let stored = ''
  for (let i = 0; i < key.length; i++) {
    const unit = key.charCodeAt(i)
    stored += unit < mark ? String.fromCharCode(unit) : String.fromCharCode(mark, unit - mark + 1)
  }
  return stored
}

export function originalKey(stored: string): string {
  if (!high.test(stored)) return stored
  let key = ''
  for (let i = 0; i < stored.length; i++) {
    const unit = stored.charCodeAt(i)
    key += String.fromCharCode(unit < mark ? unit : mark - 1 + stored.charCodeAt(++i))
  }
  return key
}

/** The smallest key above `key`. */
export function successor(key: string): string {
  return `${key}\0`
}
