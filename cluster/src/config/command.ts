/**
 * How users call this project's commands, for hints that can be copied. A user who only has npx may have no `pnpm`.
 */
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

interface Environment {
  readonly npm_execpath?: string | undefined
  readonly PATH?: string | undefined
}

const npxCache = /[\\/]_npx[\\/]/
const projectBin = /[\\/]node_modules[\\/]\.bin$/

export function pnpmIn(
  { npm_execpath = '', PATH = '' }: Environment,
  exists: (path: string) => boolean = isVisible,
): string {
  // Programs that npx downloaded, and the project's own pnpm, are on the PATH only while npx runs.
  const folders = PATH.split(delimiter).filter(folder => !npxCache.test(folder) && !projectBin.test(folder))
  return npxCache.test(npm_execpath) || !isIn(folders, 'pnpm', exists) ? 'npx -y pnpm' : 'pnpm'
}

/** Under `node --permission`, `existsSync` throws for a path that the process may not read. */
function isVisible(path: string): boolean {
  return process.permission?.has('fs.read', path) !== false && existsSync(path)
}

function isIn(folders: readonly string[], program: string, exists: (path: string) => boolean): boolean {
  const names = [program, `${program}.cmd`]
  return folders.some(folder => folder !== '' && names.some(name => exists(join(folder, name))))
}

/** `synod`, or the way to it in a project that has the package `synod-cli`. Never from the registry. */
export function synodIn({ PATH = '' }: Environment, exists: (path: string) => boolean = isVisible): string {
  const folders = PATH.split(delimiter).filter(folder => !projectBin.test(folder))
  return isIn(folders, 'synod', exists) ? 'synod' : 'npx --no-install synod'
}

/** A clone runs its TypeScript. Packages hold JavaScript, and in CommonJS, bundlers leave `import.meta` empty. */
export const isInstalled: boolean = !import.meta.url?.endsWith('.ts')

/** `pnpm`, or `npx -y pnpm`. */
export const pnpm: string = pnpmIn(process.env)

export const clusterCommand: string = isInstalled ? synodIn(process.env) : `${pnpm} cluster`

/** A command line that can be copied: words with spaces or special characters are quoted for the shell. */
export function clusterLine(...words: readonly string[]): string {
  return [clusterCommand, ...words.map(quoted)].join(' ')
}

export function quoted(word: string): string {
  return /^[\w@%+:,./=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}
