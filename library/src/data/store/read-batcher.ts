/** [TB1] Concurrent reads of one group share a request, which costs much more than one more key in it. */
import { type Found, isRejection, type OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { copyOf } from '../model/actors/copy.ts'
import { type Caller, callerOf, type Defer } from '../model/environment.ts'
import { batchesOf, type GroupOf } from './commit-batcher.ts'

export type Read = (rows: readonly OnKey[], caller: Caller, isShared?: boolean) => Promise<readonly Found[]>

interface Part extends PromiseWithResolvers<readonly Found[]> {
  /** Of one actor. */
  readonly rows: readonly OnKey[]
  readonly caller: Caller
}

export function batchedReads(read: Read, groupOf: GroupOf, defer: Defer): Read {
  let waiting: Part[] = []
  const send = async (parts: readonly Part[]) => {
    try {
      const keys = parts.flatMap(({ rows }) => rows)
      const found = [...(await read(keys, callerOf(parts), parts.length > 1))]
      for (const { rows, resolve } of parts) resolve(found.splice(0, rows.length))
    } catch (error) {
      // The request was too large, or has stalled.
      const mayWorkAlone = parts.length > 1 && isRejection(error)
      for (const part of parts) {
        if (mayWorkAlone) void send([part])
        else part.reject(copyOf(error))
      }
    }
  }
  const flush = () => {
    const groups = Map.groupBy(waiting, ({ rows }) => groupOf((rows[0] as OnKey).key))
    waiting = []
    for (const own of groups.values()) for (const parts of batchesOf(own)) void send(parts)
  }
  return (rows, caller) => {
    const part = { ...Promise.withResolvers<readonly Found[]>(), rows, caller }
    if (waiting.push(part) === 1) defer(flush)
    return part.promise
  }
}
