/** The counters on Restate, as virtual objects. A message commits with its sender, and is applied once. */
import { type Context, type RestateSettings, restate, serveHandlers } from '../../peers/restate-sdk.ts'
import { serve } from '../../service/routes.ts'

let received = 0

const read = async (context: Context): Promise<number> => (await context.get('count')) ?? 0

async function add(context: Context, amount: number): Promise<number> {
  const count = (await read(context)) + amount
  context.set('count', count)
  return count
}

const accounts: object = restate.object({
  name: 'accounts',
  // By default, Restate keeps the journal of each invocation for a day, which no other system here does.
  options: { journalRetention: 0 },
  handlers: {
    add,
    read: restate.handlers.object.shared(context => read(context)),
    send(context: Context, to: string): Promise<number> {
      context.objectSendClient(accounts, to).receive()
      return add(context, 1)
    },
    async receive(context: Context): Promise<void> {
      await add(context, 1)
      received++
    },
  },
})

serve<RestateSettings>(async settings => {
  const invoke = await serveHandlers([accounts], settings)
  return {
    add: (key, amount) => invoke(`/accounts/${key}/add`, amount),
    read: key => invoke(`/accounts/${key}/read`, null),
    messages: { send: (from, to) => invoke(`/accounts/${from}/send`, to), received: () => received },
  }
})
