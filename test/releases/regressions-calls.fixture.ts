/** Programs written against earlier releases. Usage: node FILE LIBRARY DATA PROGRAM [DAYS_AGO]. Prints a JSON result. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type * as Library from '../../cluster/src/app/index.ts'

const [library = '', data = '', program = '', daysAgo = '0'] = process.argv.slice(2)
const dayMs = 86_400_000
const realNow = Date.now
Date.now = (): number => realNow() - Number(daysAgo) * dayMs
const { actor, saga, join, Impossible }: typeof Library = await import(library)

const tenants = new AsyncLocalStorage<string>()
const tenant = (): string => tenants.getStore() ?? 'none'
const refund = Promise.withResolvers<string>()

const Order = saga({
  type: 'orders',
  steps: {
    reserve: { change: async (_tx, _args: { isSoldOut: boolean }) => tenant() },
    charge: { call: async () => tenant(), undo: { call: async () => refund.resolve(tenant()) } },
    ship: {
      async call({ isSoldOut }: { isSoldOut: boolean }) {
        if (isSoldOut) throw new Impossible('sold out')
        return tenant()
      },
    },
  },
})

const Lease = actor({
  type: 'leases',
  state: () => ({ periods: 0, endedAfter: 0 }),
  timers: {
    renew(lease, { run }) {
      lease.periods += 1
      run(Order, `period-${lease.periods}`, { isSoldOut: false })
    },
    end(lease, { cancelTimer }) {
      lease.endedAfter = lease.periods
      cancelTimer('renew')
    },
  },
  on: {
    sign(_lease, { cron, endMs }: { cron: string; endMs?: number }, { timer }) {
      timer('renew', { cron, missed: 'all' })
      if (endMs !== undefined) timer('end', { at: endMs })
    },
    status: lease => lease,
    terminate(lease, _args, { cancelTimer }) {
      cancelTimer('renew')
      return lease.periods
    },
  },
})

const app = await join({ actors: [Lease], sagas: [Order], data, deadlineMs: 60_000 })
const lease = app.get(Lease, 'flat')
const order = (name: string, isSoldOut: boolean): Promise<unknown> =>
  tenants.run(name, () => app.run(Order, name, { isSoldOut }))

const programs: Record<string, () => Promise<unknown>> = {
  signOpenEnded: () => lease.sign({ cron: '* * * * *' }),
  signFor120Days: () => lease.sign({ cron: '@daily', endMs: Date.now() + 120 * dayMs }),
  status: () => lease.status(),
  terminate: async () => [
    (await lease.status()).periods,
    (await app.transaction(tx => tx.get(Lease, 'flat').status())).periods,
    await lease.terminate(),
    (await lease.status()).periods,
  ],
  orders: async () => ({
    completed: await order('ann', false),
    failed: await order('bob', true).catch(({ name }: Error) => name),
    refunded: await refund.promise,
  }),
}

console.log(JSON.stringify((await programs[program]?.()) ?? null))
await app.leave()
