/** A ticket office of three processes. `older.test.ts` also runs it on old releases, so it uses only their API. */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { actor, counter, join } from '@synod/library'

const Account = actor({
  type: 'accounts',
  state: () => ({ credit: 0, payments: [] as { amount: number }[] }),
  on: {
    add(account, { amount }: { amount: number }) {
      account.credit += amount
      return account.credit
    },
    pay(account, { amount }: { amount: number }) {
      account.credit -= amount
      account.payments.push({ amount })
      if (account.credit < 0) throw new Error(`${-account.credit} more is needed`)
    },
  },
})
const Seat = actor({
  type: 'seats',
  state: () => ({ user: '', isSold: false, expired: 0 }),
  timers: {
    release(seat) {
      seat.user = ''
      seat.expired++
    },
  },
  on: {
    hold(seat, { user, forMs }: { user: string; forMs: number }, { timer }) {
      if (seat.user !== '') throw new Error('somebody has this seat')
      seat.user = user
      timer('release', forMs)
    },
    sell(seat, { user }: { user: string }, { cancelTimer }) {
      if (seat.user !== user || seat.isSold) throw new Error('hold the seat first')
      seat.isSold = true
      cancelTimer('release')
    },
  },
})
const Show = actor({
  type: 'shows',
  state: () => ({ title: '', places: counter(500) }),
  on: {
    name(show, { title }: { title: string }) {
      show.title = title
    },
    take(show, { count }: { count: number }) {
      show.places.add(-count)
    },
    look: show => show,
  },
})

export interface Start {
  readonly name: string
  readonly members: Readonly<Record<string, string>>
  readonly data: string
  readonly secret: string
  readonly deadlineMs: number
}
const { name, members, data, secret, deadlineMs } = JSON.parse(process.argv[2] ?? '') as Start

type Call<Args> = { readonly key: string } & Args
const routes = {
  '/add': ({ key, amount }: Call<{ amount: number }>) => app.get(Account, key).add({ amount }),
  '/hold': ({ key, ...args }: Call<{ user: string; forMs: number }>) => app.get(Seat, key).hold(args),
  '/name': ({ key, title }: Call<{ title: string }>) => app.get(Show, key).name({ title }),
  '/take': ({ key, count }: Call<{ count: number }>) => app.get(Show, key).take({ count }),
  '/show': ({ key }: Call<object>) => app.get(Show, key).look(),
  '/buy': ({ key, user }: Call<{ user: string }>) =>
    app.transaction(async tx => {
      await tx.get(Account, user).pay({ amount: 40 })
      await tx.get(Seat, key).sell({ user })
    }),
  '/accounts': () => app.list(Account, ''),
  '/seats': () => app.list(Seat, ''),
}

async function answer(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url as keyof typeof routes] as
    | ((call: unknown) => Promise<unknown>)
    | undefined
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)))
}

const server = createServer((request, response) => {
  answer(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(error.message)),
  )
})
const app = await join({ actors: [Account, Seat, Show], data, name, members, secret, deadlineMs, server })
server.listen(Number(members[name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', async () => {
  server.close()
  await app.leave()
  process.exit()
})
