import { StorageError } from '@synod/runtime/protocol'

/** Undefined if the replica's file cannot be read. The host has seen the error too, and restarts the replica or the node. */
export function tryRead<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StorageError) return undefined
    throw error
  }
}
