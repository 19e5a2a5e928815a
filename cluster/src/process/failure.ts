/** Explains to users why a process cannot start, so that they can act on it. */

import { accessSync, closeSync, constants, mkdirSync, openSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { errorMessage, isError } from '@synod/runtime/errors'

/** `stopped`: 128 + SIGINT. */
export const exitCode = { fine: 0, failed: 1, usage: 2, problemsFound: 4, fatal: 70, stopped: 130 } as const

/** Ends a command with only its message, without a stack, because the user can solve the problem. */
export class Failure extends Error {
  override readonly name = 'Failure'
  readonly exitCode: number
  constructor(message: string, code: number = exitCode.failed, options?: ErrorOptions) {
    super(message, options)
    this.exitCode = code
  }
}

/** Reports an error by its message alone. Callers can still recognize it by `cause`. */
export function failureFrom(cause: Error): Failure {
  return new Failure(cause.message, exitCode.failed, { cause })
}

/** Another process listens on this port. */
export class PortTaken extends Failure {
  readonly port: number
  constructor(message: string, port: number) {
    super(message)
    this.port = port
  }
}

export function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : ''
}

const whyNot: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or folder',
  EACCES: 'permission denied for this user',
  EPERM: 'permission denied for this user',
  EROFS: 'that file system is read-only',
  EISDIR: 'it is a folder',
  ENOTDIR: 'a component of the path is not a folder',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is exceeded',
  EMFILE: 'too many files are open',
}

/**
 * The system's error about a file, in words for a user who can solve the problem. Undefined for other kinds of
 * errors.
 */
export function systemProblem(error: unknown): string | undefined {
  const why = whyNot[codeOf(error)]
  if (why === undefined || !(isError(error) && 'path' in error)) return undefined
  return `${String(error.path)}: ${why}`
}

const whyNoFolder: Readonly<Record<string, string>> = {
  ...whyNot,
  EACCES: 'no write permission',
  EPERM: 'no write permission',
  EROFS: 'no write permission',
  EEXIST: 'a component of the path is not a folder',
  // The folder above exists, so this is a file system where users cannot create folders (`/proc`).
  ENOENT: 'no folder can be created there',
}

/** Returns an absolute path. Throws the system's error if the file cannot be written, before a command spends minutes. */
export function writableFile(path: string): string {
  const file = resolve(path)
  closeSync(openSync(file, 'a'))
  return file
}

/** Throws `Failure` if the data folder cannot be created or written to. */
export function writableFolder(path: string): void {
  const why = tryWritableFolder(path, 0o700)
  if (why !== undefined)
    throw new Failure(`cannot use the data folder ${path}: ${why}; choose another folder with --data`)
}

/** Creates the folder if it is missing. Returns the reason if it cannot be created or written to. */
export function tryWritableFolder(path: string, mode: number): string | undefined {
  try {
    makeFolder(resolve(path), mode)
    accessSync(path, constants.W_OK | constants.X_OK)
    return undefined
  } catch (error) {
    return whyNoFolder[codeOf(error)] ?? errorMessage(error)
  }
}

/**
 * Creates folders one by one: on file systems without user folders (`/proc`), Node's recursive `mkdir` never returns.
 */
function makeFolder(path: string, mode: number): void {
  if (isFolder(path)) return
  const above = dirname(path)
  if (above !== path) makeFolder(above, mode)
  try {
    mkdirSync(path, mode)
  } catch (error) {
    // Another process may have created it since the check.
    if (codeOf(error) !== 'EEXIST' || !isFolder(path)) throw error
  }
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}
