import { defaultSessionLimits, type Operation, sizeOf } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { collectionLimits, jsonBytes, parseEntryKey } from '../collections/model/format.ts'
import { isChunkKey } from '../files/model/format.ts'

/** [CO9] Checks a commit that appends entries before it is sent. It throws `Refused`, so that a batch is split. */
export function checkCollectionLimits(operations: readonly Operation[]): void {
  let bytes = 0
  for (const operation of operations) {
    if (operation.op === 'put' && parseEntryKey(operation.key) !== undefined)
      bytes += (isChunkKey(operation.key) ? sizeOf : jsonBytes)(operation.value)
  }
  if (bytes === 0) return
  if (bytes > collectionLimits.commitBytes || operations.length > defaultSessionLimits.operations) {
    throw new Refused(
      'tooLarge',
      0,
      `a transaction can have ${defaultSessionLimits.operations} actors and entries, and append ${collectionLimits.commitBytes} ` +
        'bytes; no changes were applied. Use several transactions',
    )
  }
}
