/** `synod/client`. An application's cluster has only the keyspace `app`. */
import assert from 'node:assert/strict'
import { Refused } from '@synod/library'
import { type Feature, inBackend, range, repeat, sorted, type TaskContext } from '../case.ts'

function incrementKeys({ db }: TaskContext, keys: readonly string[]): Promise<number[]> {
  return repeat(3, 2, () =>
    db.transaction(async tx => {
      const values: number[] = []
      for (const key of keys) values.push((await tx.get<number>('app', key)) ?? 0)
      for (const key of keys) tx.put('app', key, Math.min(...values) + 1)
      return Math.max(...values)
    }),
  )
}

export const store: Feature = {
  actors: [],
  tasks: { incrementKeys },
  cases: {
    async 'contended transactions of two processes are serializable'(context) {
      const keys = ['raw-a', 'raw-b', 'raw-c']
      const results = await Promise.all([
        incrementKeys(context, keys),
        inBackend<number[]>('incrementKeys', keys.toReversed()),
      ])
      assert.deepEqual(sorted(results.flat()), range(12))
    },
    async 'a failed condition rejects the whole transaction'({ db }) {
      const overdraw = db.run([
        { op: 'put', keyspace: 'app', key: 'raw-receipt', value: true },
        { op: 'add', keyspace: 'app', key: 'raw-stock', amount: -1, min: 0, initial: 0 },
      ])
      await assert.rejects(overdraw, Refused)
      assert.equal(await db.get('app', 'raw-receipt'), undefined)
    },
  },
}
