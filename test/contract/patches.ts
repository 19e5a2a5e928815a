/** Edits the product's sources while Node.js loads them or the bundler reads them. The product has no test switches. */
import assert from 'node:assert/strict'

export interface Patch {
  /** Relative to the project's root. */
  readonly file: string
  /** A regular expression that must match exactly once. */
  readonly pattern: string
  readonly replacement: string
}

/** `path` may be a URL. */
export function applyPatches(patches: readonly Patch[], path: string, source: string): string {
  return patches
    .filter(({ file }) => path.endsWith(`/${file}`))
    .reduce((text, { file, pattern, replacement }) => {
      const expression = new RegExp(pattern, 'g')
      const count = text.match(expression)?.length ?? 0
      assert.equal(
        count,
        1,
        `${file} has ${count} matches of ${expression}: update the patch in test/contract or test/build`,
      )
      return text.replace(expression, replacement)
    }, source)
}
