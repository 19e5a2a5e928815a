/** The examples of docs/how-to/workflows.md. A test checks that the guide shows exactly this code. */
import { Impossible, queue, saga, type Transaction, workflow } from 'synod'
import { api } from './mock-api.ts'

export const Crawl = workflow({
  type: 'crawls',
  run: (ctx, { pages }: { pages: string[] }) =>
    Promise.all(pages.map(page => ctx.step('fetch', step => api.get(page, step)))),
})

export const Survey = workflow({
  type: 'surveys',
  async run(ctx, { sites }: { sites: string[][] }) {
    const crawls = await Promise.allSettled(sites.map(pages => ctx.child('crawl', Crawl, { pages })))
    return crawls.flatMap(crawl => (crawl.status === 'fulfilled' ? crawl.value : []))
  },
})

export const Poll = workflow({
  type: 'polls',
  async run(ctx, { job }: { job: string }) {
    const deadline = ctx.now() + 60_000
    while ((await ctx.step('poll', step => api.get(job, step))) !== 'done') {
      if (ctx.now() > deadline) throw new Impossible(`${job} took too long`)
      await ctx.sleep(10_000)
    }
  },
})

export const Quote = workflow({
  type: 'quotes',
  async run(ctx, { item }: { item: string }) {
    const primary = ctx.step('primary', step => api.get(`primary/${item}`, step))
    const quote = await Promise.race([primary, ctx.sleep(5_000)]).catch(() => undefined)
    return quote ?? ctx.step('fallback', step => api.get(`fallback/${item}`, step))
  },
})

const Outbox = queue({ name: 'outbox', perKey: { concurrency: 1 } })
type Message = { topic: string; text: string }
export const Delivery = saga({
  type: 'deliveries',
  steps: {
    send: {
      call: ({ topic, text }: Message, key, { signal }) => api.put(topic, text, { key, signal }),
      queue: Outbox,
      queueKey: ({ topic }: Message) => topic,
    },
  },
})
export const publish = (tx: Transaction, id: string, message: Message): Promise<void> =>
  tx.run(Delivery, id, message)

const Reports = queue({ name: 'reports', concurrency: 2, rate: { count: 100, perMs: 60_000 } })
export const Report = workflow({
  type: 'reports',
  run: (ctx, { tenant }: { tenant: string }) =>
    ctx.step('render', step => api.get(`reports/${tenant}`, step), { queue: Reports, queueKey: tenant }),
})

const Files = queue({ name: 'files', perKey: { concurrency: 1 } })
export const AddLine = workflow({
  type: 'additions',
  run: (ctx, { file, line }: { file: string; line: string }) =>
    ctx.step(
      'edit',
      async step => {
        const lines = (await api.get(file, step)).split('\n')
        if (!lines.includes(line)) await api.put(file, [...lines, line].join('\n'), step)
      },
      { queue: Files, queueKey: file },
    ),
})
