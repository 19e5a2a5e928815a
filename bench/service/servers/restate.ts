/** The service on Restate. An account is a virtual object. A transfer is two durable calls, and is not isolated. */
import { type Context, type RestateSettings, restate, serveHandlers } from '../../peers/restate-sdk.ts'
import { charge, serve } from '../routes.ts'

const accounts = restate.object({
  name: 'accounts',
  handlers: {
    async add(context: Context, amount: number): Promise<number> {
      const balance = ((await context.get('balance')) ?? 0) + amount
      if (balance < 0) throw new restate.TerminalError('insufficient funds')
      context.set('balance', balance)
      return balance
    },
    read: restate.handlers.object.shared(async context => (await context.get('balance')) ?? 0),
  },
})

const payments = restate.service({
  name: 'payments',
  handlers: {
    async transfer(context: Context, [from, to]: [string, string]): Promise<number> {
      await context.objectClient(accounts, from).add(-1)
      return context.objectClient(accounts, to).add(1)
    },
    async saga(context: Context, [from, to]: [string, string]): Promise<number> {
      await context.objectClient(accounts, from).add(-1)
      await context.run('charge', charge)
      return context.objectClient(accounts, to).add(1)
    },
  },
})

serve<RestateSettings>(async settings => {
  const invoke = await serveHandlers([accounts, payments], settings)
  return {
    add: (account, amount) => invoke(`/accounts/${account}/add`, amount),
    read: account => invoke(`/accounts/${account}/read`, null),
    transfer: (from, to) => invoke('/payments/transfer', [from, to]),
    saga: (from, to, id) => invoke('/payments/saga', [from, to], id),
  }
})
