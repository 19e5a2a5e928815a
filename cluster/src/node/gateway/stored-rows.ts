/** Reads the rows of an application's actors on behalf of a raw transaction. */
import type { Operation } from '@synod/actors'
import { type Json, sameJson } from '@synod/runtime/protocol'
import { askSession, type GatewayNode, type RawWriteGuard, type ServiceReply } from './node.ts'
import type { OpenRequest } from './request-recorder.ts'

export interface RowSource {
  readonly node: GatewayNode
  readonly guard: RawWriteGuard
  readonly open: OpenRequest | undefined
  timeoutMs(): number
}

/** Maps each item with the stored row of its key. Holds the values of only one read at a time. */
export async function mapRows<Item extends { readonly key: string }, Result>(
  { node, guard, open, timeoutMs }: RowSource,
  items: readonly Item[],
  map: (item: Item, value: Json, version: number) => Result,
): Promise<ServiceReply<readonly Result[]>> {
  const results: Result[] = []
  let batchSize = items.length
  while (results.length < items.length) {
    const batch = items.slice(results.length, results.length + batchSize)
    const keys = batch.map(({ key }) => ({ keyspace: guard.keyspace, key }))
    const reply = await askSession(node, { type: 'read', keys, deadlineMs: timeoutMs() }, open)
    if (reply.status !== 'answered')
      return reply.status === 'unknown' ? { ...reply, status: 'unavailable' } : reply
    const { result } = reply
    if (result.type !== 'read') throw new Error(`the session responded to a read with ${result.type}`)
    if (result.status === 'ok') {
      results.push(...result.values.map(({ value, version }, at) => map(batch[at] as Item, value, version)))
    } else if (result.status === 'refused' && batchSize > 1) {
      // A read of valid keys is rejected only for its size.
      batchSize = Math.ceil(batchSize / 4)
    } else
      return { status: result.status === 'refused' ? 'unavailable' : result.status, detail: result.detail }
  }
  return { status: 'answered', result: results }
}

export function comparesActor(guard: RawWriteGuard, operation: Operation): boolean {
  return 'equals' in operation && operation.keyspace === guard.keyspace && guard.covers(operation.key)
}

/** [VL11] The store compares stored forms, so each one replaces the expected value that shows it. */
export async function withStoredValues(
  source: RowSource,
  given: readonly Operation[],
): Promise<ServiceReply<readonly Operation[]>> {
  const operations = [...given]
  const checks = given.flatMap((one, at) => (comparesActor(source.guard, one) ? { ...one, at } : []))
  const reply = await mapRows(source, checks, ({ at, ...check }, value) => {
    if ('equals' in check && sameJson(source.guard.shown(value), check.equals ?? null))
      operations[at] = { ...check, equals: value }
  })
  return reply.status === 'answered' ? { ...reply, result: operations } : reply
}
