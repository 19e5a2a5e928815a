/** A process of an application that calls its own actors, turn by turn. */
import { createServer } from 'node:http'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { type Application, actor, join } from '../../library/src/index.ts'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'

/** One call; a transfer between two of many actors; a transfer between two of a few; a courier is taken, and let go. */
export type AppLoadKind = 'call' | 'spread' | 'contended' | 'take'

export interface AppLoad {
  readonly name: string
  readonly members: Readonly<Record<string, string>>
  readonly replicas: number | undefined
  readonly data: string
  readonly work: AppLoadKind
  readonly callers: number
  readonly couriers: number
  readonly accounts: number
  readonly warmUpSeconds: number
  readonly seconds: number
}
export interface AppResult extends Measured {
  /** Of the whole turn, with the warm-up. */
  readonly done: number
  readonly givenUp: number
  readonly cpuUs: number
  /** In the groups of this process: actors, and what is kept for retries. */
  readonly rows: number
}

const Account = actor({
  type: 'accounts',
  state: () => ({ balance: 0, note: '' }),
  on: {
    add(account, { amount }: { amount: number }) {
      account.balance += amount
      account.note = 'v'.repeat(60)
      return account.balance
    },
  },
})

const Courier = actor({
  type: 'couriers',
  state: () => ({ zone: '', isFree: false, trips: 0 }),
  index: { free: courier => (courier.isFree ? courier.zone : undefined) },
  on: {
    start(courier) {
      Object.assign(courier, { zone: 'north', isFree: true })
    },
    assign(courier) {
      courier.isFree = false
      courier.trips += 1
    },
  },
})

const secret = 'a secret of the bench'
let app: Application | undefined

async function load(options: AppLoad): Promise<AppResult> {
  const { name, members, replicas, data, work, callers, warmUpSeconds, seconds } = options
  if (app === undefined) {
    const server = createServer().listen(Number(members[name]?.split(':')[1]), '127.0.0.1')
    app = await join({
      name,
      members,
      data,
      server,
      replicas,
      secret,
      actors: [Account, Courier],
    })
  }
  if (work === 'take') await startCouriers(app, options)
  const latencies = new Latencies()
  let [done, givenUp] = [0, 0]
  const from = performance.now() + warmUpSeconds * 1_000
  const until = from + seconds * 1_000
  const caller = async (own: Application) => {
    while (performance.now() < until) {
      const began = performance.now()
      const isDone = await workOn(own, options).then(
        () => true,
        () => false,
      )
      const ended = performance.now()
      if (!isDone) givenUp += 1
      else if (ended >= from && ended < until) latencies.add(ended - began)
      done += 1
    }
  }
  const own = app
  const before = process.cpuUsage()
  await Promise.all(Array.from({ length: callers }, () => caller(own)))
  const { user, system } = process.cpuUsage(before)
  return { ...latencies.measured(seconds), done, givenUp, cpuUs: user + system, rows: await rowsIn(options) }
}

async function rowsIn({ name, members }: AppLoad): Promise<number> {
  const headers = { Authorization: `Bearer ${adminToken(secret)}` }
  const response = await fetch(`http://${members[name]}/_synod/admin/groups`, { headers })
  if (!response.ok) throw new Error(`${name} does not tell its groups: ${await response.text()}`)
  const groups = (await response.json()) as readonly { readonly keys?: number }[]
  return groups.reduce((sum, { keys = 0 }) => sum + keys, 0)
}

let haveStarted = false

/** Each process starts a part of them, once. */
async function startCouriers(own: Application, { name, members, couriers }: AppLoad): Promise<void> {
  if (haveStarted) return
  haveStarted = true
  const names = Object.keys(members)
  const keys = Array.from({ length: couriers }, (_, number) => `c${number}`)
  await Promise.all(
    keys
      .filter((_, number) => number % names.length === names.indexOf(name))
      .map(key => own.get(Courier, key).start()),
  )
}

async function takeOne(own: Application): Promise<void> {
  const key = await own.transaction(async tx => {
    const courier = await tx.take(Courier, 'free', 'north')
    await courier?.assign()
    return courier?.key
  })
  if (key === undefined) throw new Error('nobody is free')
  await own.get(Courier, key).start()
}

async function workOn(own: Application, { work, accounts }: AppLoad): Promise<void> {
  if (work === 'take') return takeOne(own)
  const call = Math.floor(Math.random() * accounts)
  const key = (number: number) => `a${number % accounts}`
  if (work === 'call') {
    await own.get(Account, key(call)).add({ amount: 1 })
    return
  }
  await own.transaction(async tx => {
    await tx.get(Account, key(call)).add({ amount: -1 })
    await tx.get(Account, key(call + 1)).add({ amount: 1 })
  })
}

process.on('message', async (options: AppLoad) => process.send?.(await load(options)))
