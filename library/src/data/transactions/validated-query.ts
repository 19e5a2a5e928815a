/** [SN7] The reads of one call of a query function, validated like those of a transaction. They take no locks. */
import { DefiniteError, IndefiniteError } from '@synod/cluster/client/errors.ts'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { ValidatedReads } from '../snapshots/single-queries.ts'
import { type QueryPorts, TransactionQueries } from './queries.ts'

export function validatedReads(
  ports: Pick<QueryPorts, 'lists' | 'registry' | 'pace' | 'caller'>,
): ValidatedReads {
  const {
    lists: { store },
    caller,
  } = ports
  const read = async (key: string): Promise<Found> =>
    (await store.readRows([{ keyspace, key }], caller))[0] as Found
  const queries = new TransactionQueries(
    { ...ports, read, mayBeStale: false, requireOpen: () => undefined },
    [],
  )
  let hasFailedRead = false
  // A transaction has limits that a query lacks, and the function may catch their errors.
  const observed = Object.entries(queries.database).map(([name, method]) => {
    if (typeof method !== 'function') return [name, method]
    const call = (...args: unknown[]): Promise<unknown> | undefined => {
      const result: Promise<unknown> | undefined = method(...args)
      result?.catch(() => {
        hasFailedRead = true
      })
      return result
    }
    return [name, call]
  })
  return {
    database: Object.fromEntries(observed),
    async areValid() {
      const checks = queries.withChecks([])
      if (hasFailedRead || checks.length === 0) return false
      try {
        await store.commitAlone(checks, caller, false)
        return true
      } catch (error) {
        if (error instanceof DefiniteError || error instanceof IndefiniteError) return false
        throw error
      }
    },
  }
}
