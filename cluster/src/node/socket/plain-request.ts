/**
 * Recognises the most frequent requests without a schema, which would cost a tenth of a leader's time for a put. All
 * other requests go to the schema, which decides and words the error. The schema would accept every request
 * recognised here unchanged, and a property test checks that.
 */
import { transactionLimits } from '@synod/actors'
import { isPlainJson } from '@synod/runtime/protocol'

const maxOperations = 1_000
const maxKeyCharacters = 512
const maxDeadlineMs = 600_000
const name = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/

type Fields = Readonly<Record<string, unknown>>

/** Whether this is a transaction of only gets, plain puts and deletes. `allowsLabels`: as the schema of applications does. */
export function isPlainTransact(input: unknown, allowsLabels = false): boolean {
  if (!isFields(input) || countOf(input) !== 5) return false
  const { type, operations, id, firstIncomplete, deadlineMs } = input
  return (
    type === 'transact' &&
    isFields(id) &&
    countOf(id) === 2 &&
    typeof id.session === 'string' &&
    id.session.length >= 1 &&
    id.session.length <= 128 &&
    isCount(id.sequence) &&
    id.sequence >= 1 &&
    isCount(firstIncomplete) &&
    typeof deadlineMs === 'number' &&
    deadlineMs > 0 &&
    deadlineMs <= maxDeadlineMs &&
    Array.isArray(operations) &&
    operations.length >= 1 &&
    operations.length <= maxOperations &&
    operations.every(operation => isPlainOperation(operation, allowsLabels))
  )
}

function isPlainOperation(operation: unknown, allowsLabels: boolean): boolean {
  if (!isFields(operation) || !isName(operation.keyspace) || !isKey(operation.key)) return false
  const versions = isCount(operation.version) ? 1 : 0
  switch (operation.op) {
    case 'get':
      return countOf(operation) === 3
    case 'check':
      return versions === 1 && countOf(operation) === 4
    case 'delete':
      return countOf(operation) === 3 + versions
    case 'put': {
      const labels =
        allowsLabels && (areIndexLabels(operation.indexLabels) || areLabels(operation.labels)) ? 1 : 0
      return (
        countOf(operation) === 4 + versions + labels &&
        operation.value !== null &&
        isPlainJson(operation.value)
      )
    }
    default:
      return false
  }
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
}

function countOf(fields: Fields): number {
  let count = 0
  for (const _ in fields) count++
  return count
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

function areLabels(value: unknown): boolean {
  return Array.isArray(value) && value.length <= 2 * transactionLimits.labels && value.every(isCount)
}

function areIndexLabels(value: unknown): boolean {
  const isLabel = (label: unknown): boolean =>
    typeof label === 'string'
      ? label.length <= transactionLimits.labelLength && label.isWellFormed()
      : isCount(label)
  return Array.isArray(value) && value.length <= transactionLimits.labelsLength / 8 && value.every(isLabel)
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && name.test(value)
}

function isKey(value: unknown): boolean {
  return (
    typeof value === 'string' && value.length >= 1 && value.length <= maxKeyCharacters && value.isWellFormed()
  )
}
