/** Instantiates the generic types that 0.6.0 added: records, constraints, queries in transactions, and `synod/strict`. */

import { createClient, withOptimisticUpdate } from '@synod/cluster/browser'
import { actor, type Database, each, job, range, type Schema, unique } from 'synod'
import * as strict from 'synod/strict'

declare const app: strict.Application
declare const tx: strict.Transaction
declare const db: Database
declare const liveDb: strict.QueryDatabase
declare const context: strict.JobContext
declare const id: Schema & { '~standard': { types?: { input: string; output: number } } }
declare const page: Schema & { '~standard': { types?: { input: { at: string }; output: { at: number } } } }

type Fields = { email: string; tags: string[]; age: number }
export const defineUnique = unique<Fields, string>
export const defineEach = each<Fields, string>
export const adults = range({ gte: 18 })

const User = actor({
  type: 'users',
  state: (): Fields => ({ email: '', tags: [], age: 0 }),
  index: { email: unique(user => user.email), tag: each(user => user.tags), age: user => user.age },
})
export const record = app.get(User, 'a')
export const recordInTransaction = tx.get(User, 'a')
export const enforce = app.constraints.enforce<typeof User>

export const found = tx.find(User, 'tag', 'a')
export const listed = tx.list(User, '', { offset: 1 })
export const read = tx.read(User, 'a')
export const counted = db.count(User, 'age', adults)
export const snapshot = app.query(reader => reader.find(User, 'email', 'a'))

export const Validated = job({ type: 'validated', args: page, run: async ({ at }) => ({ at }) })
export const startValidated = app.start(Validated, { at: '1' })
export const runStatus = liveDb.runStatus(Validated, 'a')
export const committed = context.transaction('count', writer => writer.count(User))

export const StrictJob = strict.job({
  type: 'mails',
  run: ({ to }: { to: string }, { idempotencyKey }) => to + idempotencyKey,
})
export const StrictWorkflow = strict.workflow({
  type: 'signups',
  run: (ctx, { email }: Fields) => ctx.transaction('find', writer => writer.count(User, 'email', email)),
})

const api = {
  users: strict.query({ run: reader => reader.count(User) }),
  age: strict.mutation({ args: id, run: (writer, _, age) => writer.get(User, 'a').update({ age }) }),
}
const client = createClient<typeof api>({ url: '' })
export const optimistic = withOptimisticUpdate(client.age, () => undefined)
