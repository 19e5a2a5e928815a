/** [TB1] Concurrent reads of one group share a request, which costs much more than one more key in it. */
import { type Found, isRejection, type OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { copyOf } from '../model/actors/copy.ts'
import { type Caller, callerOf, type Defer } from '../model/environment.ts'
import { batchesOf, type GroupOf } from './commit-batcher.ts'

export type Read = (rows: readonly OnKey[], caller: Caller, isShared?: boolean) => Promise<readonly Found[]>

interface Part extends Omit<PromiseWithResolvers<readonly Found[]>, 'promise'> {
  /** Of one actor. */
  readonly rows: readonly OnKey[]
  readonly caller: Caller
}

export function batchedReads(read: Read, groupOf: GroupOf, defer: Defer): Read {
  let waiting: Part[] = []
  const send = async (parts: readonly Part[]) => {
    try {
      const keys: OnKey[] = []
      for (const { rows } of parts) for (const row of rows) keys.push(row)
      const found = await read(keys, callerOf(parts), parts.length > 1)
      let end = 0
      for (const { rows, resolve } of parts) {
        end += rows.length
        resolve(found.slice(end - rows.length, end))
      }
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
  return (rows, caller) =>
    new Promise((resolve, reject) => {
      if (waiting.push({ rows, caller, resolve, reject }) === 1) defer(flush)
    })
}
