/** [CL21] Rejects a transaction that exceeds a size limit before it is sent, with one error for members and clients. */
import { defaultLogTuning, type Operation, sizeOf, transactionLimits } from '@synod/actors'
import { encode, type Json, withoutUndefined } from '@synod/runtime/protocol'
import { Refused } from './errors.ts'

/** `sizeOf` counts up to 9 bytes for a list element that is encoded in one. */
export const maxUncheckedBytes: number = transactionLimits.valueBytes / 16

function tooLarge(problem: string, limit: number, operation = 0): Refused {
  return new Refused(
    'tooLarge',
    operation,
    `${problem}, and the limit is ${limit}: split it; no changes were applied`,
  )
}

export function transactionTooLarge(bytes: number, limit: number): Refused {
  return tooLarge(`the transaction has ${bytes} bytes`, limit)
}

export function checkOperationCount({ length }: readonly Operation[]): void {
  const limit = transactionLimits.operations
  if (length > limit) throw tooLarge(`the transaction has ${length} operations`, limit, limit)
}

/** Returns the total size of the values, as `sizeOf` counts it. */
export function checkValueSizes(operations: readonly Operation[]): number {
  const limit = transactionLimits.valueBytes
  let total = 0
  for (let at = 0; at < operations.length; at++) {
    const operation = operations[at]
    if (operation?.op !== 'put' && operation?.op !== 'append') continue
    let bytes = sizeOf(operation.value)
    // A node drops undefined fields before it counts.
    if (bytes > limit) bytes = sizeOf(withoutUndefined(operation.value) as Json, Number.POSITIVE_INFINITY)
    if (bytes > limit)
      throw tooLarge(`the value of ${operation.keyspace}/${operation.key} has ${bytes} bytes`, limit, at)
    total += bytes
  }
  return total
}

/** The operations of each group must fit into one entry of its log. `valueBytes`: from `checkValueSizes`. */
export function checkLogEntries(
  operations: readonly Operation[],
  valueBytes: number,
  groupOf: (key: string) => unknown,
): void {
  const limit = defaultLogTuning.commandBytes
  // A character takes up to 3 bytes, and all keys together take less than half of the limit.
  if (3 * valueBytes < limit / 2) return
  const numbered = operations.map((operation, index) => ({ index, operation }))
  for (const share of Map.groupBy(numbered, ({ operation }) => groupOf(operation.key)).values()) {
    const bytes = encode(share).length
    if (bytes > limit) throw transactionTooLarge(bytes, limit)
  }
}
