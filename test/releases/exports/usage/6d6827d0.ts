/** Instantiates the generic types that 0.4.0 added: workflows, their signals, children and streams, and queued steps. */
import {
  type Application,
  queue,
  type Saga,
  type Schema,
  saga,
  type Transaction,
  type WorkflowContext,
  workflow,
} from 'synod'

declare const app: Application
declare const tx: Transaction
declare const ctx: WorkflowContext<{ approve: boolean; reject: string }>
declare const approve: Schema & { '~standard': { types?: { input: string; output: boolean } } }

type Page = { url: string }
export const defineCrawl = workflow<Page, number, { approve: typeof approve }>

const Crawl = workflow({
  type: 'crawls',
  signals: { approve },
  run: async (context, { url }: Page) => ({ url, isApproved: await context.receive('approve') }),
})
type Steps = typeof Crawl extends Saga<infer Of> ? Of : never
export const result = app.run(Crawl, 'a', { url: '' })
export const start = tx.run<Steps>
export const signal = tx.signal<Steps, 'approve'>
export const stream = app.stream<Page>

const Delivery = saga({
  type: 'deliveries',
  steps: {
    send: {
      call: ({ url }: Page) => url,
      queue: queue({ name: 'outbox', perKey: { concurrency: 1 } }),
      queueKey: (args: { topic: string }) => args.topic,
      priority: (args: { rank: number }) => args.rank,
    },
  },
})
export const startQueued = tx.run<typeof Delivery extends Saga<infer Of> ? Of : never>

export const step = ctx.step<Promise<Page>>
export const transaction = ctx.transaction<Promise<Page>>
export const received = ctx.receive('approve')
export const receivedInTime = ctx.receive('reject', { timeoutMs: 1 })
export const receivedEither = ctx.receive(['approve', 'reject'])
export const childWorkflow = ctx.child('crawl', Crawl, { url: '' })
export const childSaga = ctx.child('send', Delivery, { url: '', topic: '', rank: 0 })
