/** Finds the system programs that tests need: on PATH, or in an environment variable. */
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'

/** A program is neither present nor installable. The message says how to get it. */
export class MissingProgramError extends Error {}

/** The path of the first program that exists; undefined if there is none. */
export function findProgram(names: readonly string[], variable: string): string | undefined {
  // Debian's folder for servers is not on everybody's PATH.
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin']
  const candidates = names.flatMap(name => folders.map(folder => join(folder, name)))
  return [process.env[variable] ?? '', ...candidates].find(path => path !== '' && isExecutable(path))
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}
