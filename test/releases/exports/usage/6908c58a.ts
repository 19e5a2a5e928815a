/** Instantiates the generic types that 0.5.0 added: jobs, their handles and schedules, and live queries with their clients. */

import { createClient } from '@synod/cluster/browser'
import {
  type Application,
  actor,
  type Job,
  type JobDefinition,
  job,
  type LiveCaller,
  mutation,
  type QueryDatabase,
  query,
  type Saga,
  type Schema,
  serve,
  type Transaction,
  type WorkflowDefinition,
  workflow,
} from 'synod'

declare const app: Application
declare const tx: Transaction
declare const db: QueryDatabase
declare const id: Schema & { '~standard': { types?: { input: string; output: number } } }

type Letter = { to: string }
export const defineMail = job<Letter, Promise<number>>

const Mail = job({ type: 'mails', run: async ({ to }: Letter, { key }) => ({ to, key }) })
type Steps = typeof Mail extends Saga<infer Of> ? Of : never
export const start = app.start<Steps>
export const startMany = app.startMany<Steps>
export const startInTransaction = tx.start<Steps>
export const handle = app.handle<Steps>
export const schedule = app.schedules.set<Steps>

const Lot = actor({
  type: 'lots',
  state: () => ({ price: 0n, endsAt: new Date(0) }),
  index: { end: lot => lot.endsAt },
  on: { extend: (lot, endsAt: Date) => Object.assign(lot, { endsAt }).price },
})
export const read = db.read(Lot, 'a')
export const listed = db.list(Lot, '')
export const found = db.find(Lot, 'end', new Date(0))

type Bidder = LiveCaller & { role: string }
export const defineQuery = query<Promise<number>, typeof id, Bidder>
export const defineMutation = mutation<Promise<number>, typeof id, Bidder>

const api = {
  lots: query({ run: reader => reader.list(Lot, '') }),
  extend: mutation({ args: id, run: (writer, _, at) => writer.get(Lot, 'a').extend(new Date(at)) }),
}
export const serveBidders = serve<typeof api, Bidder>
export const client = createClient<typeof api>({ url: '' })

// A wrapper passes on a definition that has the released type.
type Order = { id: string }
declare const jobDefinition: JobDefinition<Order, number>
declare const workflowDefinition: WorkflowDefinition<Order, number>
export const inferredJob = job(jobDefinition)
export const explicitJob: Job<Order, number> = job<Order, number>(jobDefinition)
export const inferredWorkflow = workflow(workflowDefinition)
