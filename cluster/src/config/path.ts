/**
 * Paths as users write them. `~` is their home directory, as in a shell, which replaces it only where a word begins: not
 * in a file, and not in `--data=~/shop`.
 */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'

/** An absolute path. Relative ones are relative to `base`. */
export function pathFrom(base: string, path: string): string {
  const literal = resolve(base, path)
  // An existing folder named `~` may hold data, which must stay in use.
  if (!/^~(\/|$)/.test(path) || existsSync(literal)) return literal
  return join(homedir(), path.slice(1))
}

/** `${NAME}` and `$NAME` of shells, `$(NAME)` of Kubernetes, `%NAME%` of Windows, and `{{ name }}` of templates. */
const variable = /\$\{[^}]*\}?|\$\(\w+\)|(?<![A-Za-z\d])\$[A-Za-z_]\w*|%[A-Z_][A-Z_\d]{2,}%|\{\{.*?\}\}/g

/**
 * [ND110] Finds an unexpanded variable in a path or an address, or in any text within `value`. Returns the keys that lead to
 * it, and the end of a sentence that starts with the name of that setting.
 */
export function findVariable(
  base: string,
  value: unknown,
): { readonly keys: readonly string[]; readonly problem: string } | undefined {
  if (typeof value === 'object' && value !== null) {
    for (const [key, part] of Object.entries(value)) {
      const found = findVariable(base, part)
      if (found !== undefined) return { ...found, keys: [key, ...found.keys] }
    }
  }
  if (typeof value !== 'string') return undefined
  for (const { 0: name, index } of value.matchAll(variable)) {
    const end = `${value}/`.indexOf('/', index + name.length)
    // An existing folder with such a name may hold data, which must stay in use.
    if (existsSync(pathFrom(base, value.slice(0, end)))) continue
    const problem = `contains the variable ${name.slice(0, 64)}, which Synod does not expand: put its value there`
    return { keys: [], problem }
  }
  return undefined
}
