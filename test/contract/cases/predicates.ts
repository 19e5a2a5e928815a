/** Queries in transactions. The first four cases are the predicate tests of Kleppmann's Hermitage, for optimistic transactions. */

import assert from 'node:assert/strict'
import { type Application, actor, job, mutation, saga, serve } from '@synod/library'
import { range as indexRange } from '../../../library/src/data/model/indexes/range.ts'
import type { Transaction } from '../../../library/src/index.ts'
import { type Feature, range, sorted } from '../case.ts'
import { deadlineMs } from '../timeouts.ts'

/** Each case has its own table. A further index tells whether a value is divisible by three. */
const Row = actor({
  type: 'hermitage',
  state: () => ({ table: '', value: 0 }),
  index: {
    value: ({ table, value }) => [table, value],
    byThree: ({ table, value }) => (value % 3 === 0 ? table : undefined),
  },
})

type Body<Result> = (tx: Transaction) => Promise<Result>

const transact = <Result>(app: Application, body: Body<Result>): Promise<Result> =>
  app.transaction(tx => body(tx as Transaction))

const insert = (tx: Pick<Transaction, 'get'>, table: string, id: number, value: number): Promise<unknown> =>
  tx.get(Row, `${table}-${id}`).create({ table, value })

const all = (tx: Pick<Transaction, 'find'>, table: string) =>
  tx.find(Row, 'value', indexRange({ prefix: [table] }))

const valuesOf = (rows: readonly { readonly state: { readonly value: number } }[]): number[] =>
  rows.map(({ state }) => state.value)

async function createTable(app: Application, table: string): Promise<void> {
  await transact(app, tx => Promise.all([insert(tx, table, 1, 10), insert(tx, table, 2, 20)]))
}

/** Returns a function that runs `work` at its first call. Every call waits for the result. */
function atFirstCall(work: () => Promise<unknown>): () => Promise<unknown> {
  // The work must not run in the async context of the body that triggers it.
  const { promise, resolve } = Promise.withResolvers<void>()
  const done = promise.then(work)
  return () => {
    resolve()
    return done
  }
}

/** Inserts the number of rows in the table. Serial executions therefore insert 0, 1, 2 and so on. */
async function appendCount(plain: Pick<Transaction, 'get'>, table: string, id: number): Promise<number> {
  const tx = plain as Transaction
  const count = await tx.count(Row, 'value', indexRange({ prefix: [table] }))
  await insert(tx, table, id, count)
  assert.equal((await all(tx, table)).length, count + 1)
  return count
}

async function requireSerial(
  app: Application,
  table: string,
  append: (id: number) => Promise<unknown>,
): Promise<void> {
  await Promise.all(range(3).map(append))
  assert.deepEqual(valuesOf(await app.find(Row, 'value', indexRange({ prefix: [table] }))), range(3))
}

const AppendInStep = saga({
  type: 'count-steps',
  steps: { append: { change: (tx, { id }: { id: number }) => appendCount(tx, 'step', id) } },
})

const AppendInJob = job({
  type: 'count-jobs',
  run: ({ id }: { id: number }, context) => context.transaction('append', tx => appendCount(tx, 'job', id)),
})

export const predicates: Feature = {
  actors: [Row],
  runs: [AppendInStep, AppendInJob],
  cases: {
    async 'PMP: two predicates agree about a concurrent insert'({ app, other }) {
      await createTable(app, 'pmp')
      const interfere = atFirstCall(() => insert(other, 'pmp', 3, 30))
      const results = await transact(app, async tx => {
        const equal = await tx.find(Row, 'value', ['pmp', 30])
        await interfere()
        return [equal, await tx.find(Row, 'byThree', 'pmp')].map(valuesOf)
      })
      assert.deepEqual(results, [[30], [30]])
    },
    async 'PMP for writes: a deletion by predicate follows a concurrent update of all rows'({ app, other }) {
      await createTable(app, 'pmp-write')
      const interfere = atFirstCall(() =>
        transact(other, async tx => {
          for (const { key, state } of await all(tx, 'pmp-write'))
            await tx.get(Row, key).update({ value: state.value + 10 })
        }),
      )
      const left = await transact(app, async tx => {
        for (const { key } of await tx.find(Row, 'value', ['pmp-write', 20])) await tx.get(Row, key).delete()
        await interfere()
        return tx.count(Row, 'value', ['pmp-write', 20])
      })
      assert.equal(left, 0)
      assert.deepEqual(valuesOf(await app.find(Row, 'value', indexRange({ prefix: ['pmp-write'] }))), [30])
    },
    async 'G2: of two transactions that insert a match, one sees the other'({ app, other }) {
      await createTable(app, 'g2')
      const reads = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const counts = [app, other].map((caller, at) =>
        transact(caller, async tx => {
          const matches = await tx.find(Row, 'byThree', 'g2')
          reads[at]?.resolve()
          await Promise.all(reads.map(({ promise }) => promise))
          await insert(tx, 'g2', 3 + at, 30 + 12 * at)
          return matches.length
        }),
      )
      assert.deepEqual(sorted(await Promise.all(counts)), [0, 1])
    },
    async 'G2 with two anti-dependency edges: a reader orders the writers'({ app, other }) {
      await createTable(app, 'fekete')
      const interfere = atFirstCall(async () => {
        await other.get(Row, 'fekete-2').update({ value: 25 })
        assert.deepEqual(valuesOf(await transact(other, tx => all(tx, 'fekete'))), [10, 25])
      })
      const seen = await transact(app, async tx => {
        const rows = await all(tx, 'fekete')
        await interfere()
        await tx.get(Row, 'fekete-1').update({ value: 0 })
        return valuesOf(rows)
      })
      // The reader has seen the update to 25, but not this write, so this transaction is the last of the three.
      assert.deepEqual(seen, [10, 25])
    },
    async 'queries in once have no phantoms, and a repetition returns the first result'({ app, other }) {
      const append = (id: number): Promise<number> =>
        (id % 2 ? app : other).once(`count-${id}`, tx => appendCount(tx, 'once', id))
      await requireSerial(app, 'once', append)
      assert.deepEqual(sorted(await Promise.all(range(3).map(append))), range(3))
    },
    async 'queries in a mutation have no phantoms'({ app, other }) {
      let ids = 0
      const api = { append: mutation({ run: tx => appendCount(tx, 'mutation', ids++) }) }
      const servers = [app, other].map(host => serve(host, { api, authenticate: () => ({ user: 'ann' }) }))
      const clients = servers.map(server => server.client({ timeoutMs: deadlineMs }))
      try {
        await requireSerial(app, 'mutation', async id => clients[id % 2]?.append())
      } finally {
        for (const client of clients) client.$close()
        for (const server of servers) server.close()
      }
    },
    'queries in a saga step have no phantoms': ({ app }) =>
      requireSerial(app, 'step', id => app.run(AppendInStep, `${id}`, { id })),
    'queries in the transaction of a job have no phantoms': ({ app }) =>
      requireSerial(app, 'job', async id => (await app.start(AppendInJob, { id })).result()),
  },
}
