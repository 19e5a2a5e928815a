/** An application with each kind of call. As a program, it is a member that makes the call that a request's path names. */
import { createServer } from 'node:http'
import { z } from 'zod'
import type { App } from '../../library/src/application/application.ts'
import {
  actor,
  job,
  join,
  mutation,
  optionsFromEnvironment,
  PublicError,
  serve,
  workflow,
} from '../../library/src/index.ts'

export const Lot = actor({
  type: 'lots',
  state: () => ({ title: 'An etching of the harbour at night', price: 0, leader: { name: '', bids: 0 } }),
  on: {
    raise: lot => ++lot.price,
    bid(lot, amount: number) {
      if (amount <= lot.price) throw new PublicError(`Bid more than $${lot.price}.`)
      lot.price = amount
      lot.leader.name = 'ann'
    },
    fail() {
      throw new RangeError('no provider accepts password=hunter2')
    },
  },
})

/** Each process runs only the types of its own host. */
export function runsOf(host: string) {
  const Mail = job({
    type: `${host}-mails`,
    run: ({ key }: { key: string }, context) => context.transaction('charge', tx => tx.get(Lot, key).raise()),
  })
  const Payment = workflow({
    type: `${host}-payments`,
    run: (context, { key }: { key: string }) => context.transaction('settle', tx => tx.get(Lot, key).raise()),
  })
  return [Mail, Payment] as const
}

/** The names of the functions and the keys start with `host`. */
export function callsOf(app: App, host: string, [Mail, Payment]: ReturnType<typeof runsOf>) {
  const bid = mutation({
    args: z.number(),
    run: (tx, _caller, amount) => tx.get(Lot, `${host}-lot`).bid(amount),
  })
  const server = serve(app, {
    api: { memberBid: bid, clientBid: bid },
    authenticate: () => ({ user: 'ann' }),
  })
  const bidding = (amount: number) => async () => {
    const browser = server.client()
    await browser[host === 'member' ? 'memberBid' : 'clientBid'](amount).finally(() => browser.$close())
  }
  const transaction = (name: string, key = name) =>
    app.transaction(tx => tx.get(Lot, `${host}-${key}`).raise(), { name: `${host} ${name}` })
  return {
    method: () => app.get(Lot, `${host}-method`).raise(),
    transaction: () => transaction('transaction'),
    // One prefix puts the rows into one group, so that the calls can share a commit.
    shared: () => Promise.all(['a', 'b', 'c'].map(name => transaction(`shared ${name}`, `shared/${name}`))),
    once: () => app.once(`${host}-once`, tx => tx.get(Lot, `${host}-once`).raise(), { name: `${host} once` }),
    job: () => app.run(Mail, `${host}-job`, { key: `${host}-job` }),
    workflow: () => app.run(Payment, `${host}-workflow`, { key: `${host}-workflow` }),
    firstBid: bidding(10),
    mutation: bidding(20),
    lowBid: bidding(5),
    fail: () => app.get(Lot, `${host}-fail`).fail(),
    close: async () => server.close(),
  }
}

export type CallName = keyof ReturnType<typeof callsOf>

if (import.meta.main) {
  const server = createServer(async (request, response) => {
    response.end(await calls[request.url?.slice(1) as CallName]().then(() => 'ok', String))
  })
  const runs = runsOf('member')
  const app = await join({
    actors: [Lot],
    runs,
    data: 'data',
    deadlineMs: 60_000,
    server,
    ...optionsFromEnvironment(),
  })
  const calls = callsOf(app, 'member', runs)
  process.on('SIGTERM', () => app.leave().then(() => process.exit()))
  server.listen(Number(process.env.PORT), process.env.HOST)
}
