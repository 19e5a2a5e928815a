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
