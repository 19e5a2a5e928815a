/** The messages between a `ThreadedStorage` and its commit thread. */
import type { ActorId } from '../address.ts'
import type { CommitWorker } from './commit-worker.ts'
import { DamagedRow } from './corruption.ts'
import { DiskFull } from './disk-space.ts'
import { DescriptorsExhausted, StorageError, StoreDamaged, StoreInUse, StoreOutdated } from './storage.ts'

export type Method = keyof CommitWorker
export type CommitRequest = readonly [method: Method, ...parameters: unknown[]]

/** `turn`: the durable one. It may have advanced despite an error. */
export type CommitResponse = readonly [turn: number, result: unknown, error?: SentError]

/** A structured clone would lose the class and the fields of an error. */
export interface SentError {
  readonly kind: keyof typeof classes
  readonly message: string
  readonly stack: string
  readonly causeCode: string | undefined
  readonly row: readonly [file: string, actor: ActorId, key: string] | undefined
}

/** Subclasses first. */
const classes = {
  DiskFull,
  DescriptorsExhausted,
  StoreDamaged,
  StoreInUse,
  StoreOutdated,
  StorageError,
  Error,
}

export function sentError(thrown: unknown): SentError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown))
  const kinds = Object.keys(classes) as SentError['kind'][]
  return {
    kind: kinds.find(kind => error instanceof classes[kind]) ?? 'Error',
    message: error.message,
    stack: error.stack ?? error.message,
    causeCode: (error.cause as NodeJS.ErrnoException | undefined)?.code,
    row: error instanceof DamagedRow ? [error.file, error.actor, error.key] : undefined,
  }
}

export function receivedError({ kind, message, stack, causeCode: code, row }: SentError): Error {
  const cause = code === undefined ? undefined : { cause: Object.assign(new Error(code), { code }) }
  return Object.assign(row ? new DamagedRow(...row) : new classes[kind](message, cause), { message, stack })
}

/** A monotonic clock that all threads share, in milliseconds. */
export function sharedClockMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1e3 + nanoseconds / 1e6
}
