/** The examples of docs/how-to/jobs.md. A test checks that the guide shows exactly this code. */
import { type Application, actor, job, queue, RetryAfter } from 'synod'
import { z } from 'zod'
import { api } from './mock-api.ts'

export const Outgoing = queue({ name: 'outgoing', concurrency: 20 })
export const Mail = job({
  type: 'mails',
  args: z.object({ to: z.string() }),
  queue: Outgoing,
  retention: { completedMs: 3_600_000, failedMs: 14 * 86_400_000 },
  run: ({ to }, context) => api.put(`inbox/${to}`, 'Welcome', context),
})
export const welcome = (app: Application, to: string) => app.start(Mail, { to })

export const Account = actor({
  type: 'accounts',
  state: () => ({ credit: 0 }),
  on: { add: (account, { amount }: { amount: number }) => (account.credit += amount) },
})
export const Refund = job({
  type: 'refunds',
  async run({ user, amount }: { user: string; amount: number }, context) {
    await context.transaction('credit', tx => tx.get(Account, user).add({ amount }))
    await api.put(`inbox/${user}`, 'Your refund has arrived', context)
  },
})

export const remind = (app: Application, to: string) =>
  app.start(Mail, { to }, { debounce: to, delayMs: 5_000, maxWaitMs: 60_000 })

export const mailDaily = (app: Application) =>
  app.schedules.set(Mail, { cron: '0 6 * * *', timeZone: 'Europe/Berlin', args: { to: 'team' } })

export function checkRateLimit({ status, headers }: Response): void {
  if (status !== 429) return
  throw new RetryAfter(1_000 * (Number(headers.get('retry-after')) || 1), { pauseQueue: true })
}
