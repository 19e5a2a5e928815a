/** The approximate size of the values in a request or an answer. The rest is always small. */
import {
  type Operation,
  type OperationResult,
  type SessionAnswer,
  type SessionRequest,
  sizeOf,
  sizeOfResult,
} from '@synod/actors'

/** Whether the answer contains stored values, which may be of any size. */
export function readsValues(request: SessionRequest): boolean {
  switch (request.type) {
    case 'transact':
      return request.operations.some(isRead)
    case 'routes':
    case 'bulk':
      return false
    default:
      return true
  }
}

const isRead = ({ op }: Operation) => op === 'get' || op === 'scan'

export function bytesRead(answer: SessionAnswer): number {
  if (answer.type === 'read' && answer.status === 'ok') return bytesOfResults(answer.values)
  if (answer.type === 'scanned' && answer.status === 'ok') return sizeOfResult(answer)
  if (answer.type !== 'transacted' || answer.outcome.status !== 'committed') return 0
  return bytesOfResults(answer.outcome.results)
}

export function bytesOfResults(results: readonly OperationResult[]): number {
  let bytes = 0
  for (const result of results) bytes += sizeOfResult(result)
  return bytes
}

export function bytesOfOperations(operations: readonly Operation[]): number {
  let bytes = 0
  for (const operation of operations) {
    bytes += operation.key.length
    if (operation.op === 'put' || operation.op === 'append') bytes += sizeOf(operation.value)
    else if (operation.op === 'check' && operation.equals !== undefined) bytes += sizeOf(operation.equals)
  }
  return bytes
}
