/** The examples of docs/how-to/workflows.md. A test checks that the guide shows exactly this code. */
import { Impossible, job, queue, type Transaction, workflow } from 'synod'
import { api } from './mock-api.ts'

export const Crawl = workflow({
  type: 'crawls',
  run: (ctx, { pages }: { pages: string[] }) =>
    Promise.all(pages.map(page => ctx.step('fetch', step => api.get(page, step), { id: page }))),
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
    for (let id = 1; (await ctx.step('poll', step => api.get(job, step), { id })) !== 'done'; id++) {
      if (ctx.now() > deadline) throw new Impossible(`${job} took too long`)
      await ctx.sleep(10_000)
    }
  },
})

export const Booking = workflow({
  type: 'bookings',
  async run(ctx, { room }: { room: string }) {
    const book = (hotel: string) =>
      ctx.step(hotel, step => api.get(`${hotel}/${room}`, step), {
        undo: (booking, step) => api.put(booking, 'cancelled', step),
      })
    const primary = book('primary')
    const booking = await ctx.race([primary, ctx.sleep(5_000)]).catch(() => undefined)
    if (booking) return booking
    const [fallback] = await Promise.all([book('fallback'), ctx.undo(primary)])
    return fallback
  },
})

export const Build = workflow({
  type: 'builds',
  async run(ctx) {
    // A restart has another start time, so it creates and deletes its own machine.
    const id = `machines/${ctx.key}-${ctx.now()}`
    try {
      await ctx.step('create', step => api.put(id, 'running', step), { id })
      return await ctx.receive('built')
    } finally {
      await ctx.step('delete', step => api.put(id, 'deleted', step), { id, cancellable: false })
    }
  },
})

const Outbox = queue({ name: 'outbox', perKey: { concurrency: 1 } })
type Message = { topic: string; text: string }
export const Delivery = job({
  type: 'deliveries',
  run: ({ topic, text }: Message, context) => api.put(topic, text, context),
  queue: Outbox,
  queueKey: ({ topic }) => topic,
})
export const publish = (tx: Transaction, key: string, message: Message) =>
  tx.start(Delivery, message, { key })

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
