/**
 * A partitioned application with collections, an ordered index, a counter, schedules, and sagas that wait. It stands for
 * a user's program. The fixtures contain its sagas and actors, so its steps and states cannot be edited.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { actor, collection, counter, Impossible, type JoinOptions, join, range, saga } from '@synod/library'
import type { Start } from './office.ts'

export interface ClubSettings extends Pick<JoinOptions, 'backup' | 'restore' | 'at'> {
  /** The URL of the service that external steps call. */
  readonly provider: string
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const { provider, clockOffsetMs = 0, ...start } = JSON.parse(process.argv[2] ?? '') as Start & ClubSettings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

const Wallet = actor({
  type: 'wallets',
  state: () => ({ team: '', cents: 0, payments: collection<number>() }),
  index: { byTeam: wallet => [wallet.team, wallet.cents] },
  on: {
    deposit(wallet, { team, cents }: { team: string; cents: number }) {
      wallet.team = team
      wallet.cents += cents
      wallet.payments.append(cents)
      return wallet.cents
    },
    clear(wallet) {
      wallet.payments.clear()
    },
  },
})
const Team = actor({
  type: 'teams',
  state: () => ({ deposits: counter(0) }),
  on: {
    count(team) {
      team.deposits.add(1)
    },
    read: team => team,
  },
})
/** Append-only, so that a change that runs twice is visible. */
const Ledger = actor({
  type: 'ledgers',
  state: () => ({ entries: [] as string[] }),
  on: {
    append(ledger, { entry }: { entry: string }) {
      return ledger.entries.push(entry)
    },
    read: ledger => ledger.entries,
  },
})

export type Schedule = { at: number } | { cron: string; timeZone?: string; missed?: 'all' }
const Calendar = actor({
  type: 'calendars',
  state: () => ({ runs: [] as (number | null)[] }),
  timers: {
    ring(calendar, { scheduledAtMs }) {
      calendar.runs.push(scheduledAtMs ?? null)
    },
  },
  on: {
    set: (_calendar, schedule: Schedule, { timer }) => timer('ring', schedule),
    read: calendar => calendar.runs,
  },
})

interface OrderArgs {
  readonly order: string
  /** The saga waits for this date, unless it is 0. */
  readonly trialEndsAt: number
}

function external(action: string): (args: OrderArgs, key: string) => Promise<string> {
  return async (args, key) => {
    const response = await fetch(provider, { method: 'POST', body: JSON.stringify({ action, key, args }) })
    const result = await response.text()
    if (response.status === 402) throw new Impossible(`${action} was declined`)
    if (!response.ok) throw new Error(`${action} failed with ${response.status}`)
    return result
  }
}

const Signup = saga({
  type: 'signups',
  steps: {
    reserve: {
      change: (tx, { order }: OrderArgs) => tx.get(Ledger, order).append({ entry: 'reserved' }),
      undo: { change: (tx, { order }: OrderArgs) => tx.get(Ledger, order).append({ entry: 'released' }) },
    },
    charge: { call: external('charge'), undo: { call: external('refund'), backoff: { maxMs: 2_000 } } },
    trial: {
      when: ({ trialEndsAt }: OrderArgs) => trialEndsAt !== 0,
      at: ({ trialEndsAt }: OrderArgs) => trialEndsAt,
    },
    approval: { wait: 'approved', timeoutMs: 36_500 * 86_400_000 },
    ship: { call: external('ship'), irreversible: true, maxAttempts: 5, backoff: { initialMs: 10 } },
  },
})

type Call<Args = object> = { readonly key: string } & Args
const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/deposit': ({ key, id, ...deposit }: Call<{ id: string; team: string; cents: number }>) =>
    app.once(id, async tx => {
      await tx.get(Team, deposit.team).count()
      return tx.get(Wallet, key).deposit(deposit)
    }),
  '/clear': ({ key }: Call) => app.get(Wallet, key).clear(),
  '/payments': async ({ key }: Call) => {
    const { entries } = await app.entries(Wallet, key, 'payments', { limit: 1_000 })
    return entries.map(({ value }) => value)
  },
  '/ranking': async ({ team, gte }: { team: string; gte: number }) =>
    (await app.find(Wallet, 'byTeam', range({ prefix: [team], gte }))).map(({ key }) => key),
  '/team': ({ key }: Call) => app.get(Team, key).read(),
  '/ledger': ({ key }: Call) => app.get(Ledger, key).read(),
  '/schedule': ({ key, schedule }: Call<{ schedule: Schedule }>) => app.get(Calendar, key).set(schedule),
  '/runs': ({ key }: Call) => app.get(Calendar, key).read(),
  '/start': ({ key, trialEndsAt = 0, ...options }: Call<{ trialEndsAt?: number; at?: number }>) =>
    app.transaction(tx => tx.run(Signup, key, { order: key, trialEndsAt }, options)),
  '/approve': ({ key }: Call) =>
    app.transaction(tx => tx.signal(Signup, key, 'approved', `approval of ${key}`)),
  '/end-trial': ({ key }: Call) =>
    app.transaction(tx => tx.reschedule(Signup, key, { at: 1, step: 'trial' })),
  '/status': ({ key }: Call) => app.sagas.status(Signup, key),
  '/cancel': ({ key }: Call) => app.sagas.cancel(Signup, key),
  '/retry': ({ key }: Call) => app.sagas.retry(Signup, key),
  '/skip': ({ key }: Call) => app.sagas.skip(Signup, key),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(error.message)),
  )
})
const actors = [Wallet, Team, Ledger, Calendar]
const app = await join({ ...start, actors, runs: [Signup], replicas: 3, server })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
