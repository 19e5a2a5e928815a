/** The approximate size of the values in a request or a response. The rest is always small. */
import {
  type Operation,
  type OperationResult,
  type SessionAnswer,
  type SessionRequest,
  sizeOf,
  sizeOfResult,
} from '@synod/actors'

/** Whether the response contains stored values, which may be of any size. */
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

export function bytesRead(response: SessionAnswer): number {
  if (response.type === 'read' && response.status === 'ok') return bytesOfResults(response.values)
  if (response.type === 'scanned' && response.status === 'ok') return sizeOfResult(response)
  if (response.type !== 'transacted' || response.outcome.status !== 'committed') return 0
  return bytesOfResults(response.outcome.results)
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
