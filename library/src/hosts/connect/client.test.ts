/** Clients in virtual time. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { type Application as Outside, Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { next } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { NewerState } from '../../data/model/actors/row.ts'
import { Ledger, Plan, plans } from '../../data/timers/plans.fixture.ts'
import { saga } from '../../runs/journal/definition.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../simulation/process.ts'
import { simulate } from '../simulation/simulate.ts'
import type { Mortal } from '../simulation/step-faults.ts'
import { topUp, Wallet } from './wallets.fixture.ts'

interface Cluster {
  sim: Simulation
  environment: Outside
  members: Process[]
  member: Application
  connect(code?: Partial<ProcessOptions>, life?: Mortal): Application
}

function play(options: Partial<ProcessOptions>, program: (cluster: Cluster) => Promise<void>) {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(options.replicas) })
  return sim.play(environment => {
    const code = { actors: [Wallet], clients: 1, ...options }
    const members = sim.nodes.map(node => new Process({ sim, node, environment, asleepMs: () => 0 }, code))
    const first = members[0] as Process
    const connect: Cluster['connect'] = (own, life = immortal) =>
      first.connect(members, life, () => false, { actors: [Wallet], ...own })
    return program({ sim, environment, members, member: first.application, connect })
  })
}

const chargedBy = (name: string) => topUp(async () => name)
const never = () => new Promise<never>(() => {})

test.each([undefined, 3])('[CN1] a client has the operations of a member (replicas: %s)', replicas =>
  play({ replicas }, async ({ connect, member }) => {
    const TopUp = chargedBy('client')
    const app = connect({ runs: [TopUp] })
    const updates = app.watch(Wallet, '')
    expect((await next(updates)).actors).toEqual([])
    expect(await app.get(Wallet, 'a').add()).toBe(1)
    expect((await next(updates)).actors).toMatchObject([{ key: 'a' }])
    for (const one of [app, member, app]) expect(await one.once('k', tx => tx.get(Wallet, 'b').add())).toBe(1)
    expect(await app.run(TopUp, 'c', {})).toEqual({ charge: 'client', credit: 1 })
    expect((await app.sagas.status(TopUp, 'c'))?.state).toBe('completed')
    expect(await app.list(Wallet, '')).toHaveLength(3)
    expect(await app.find(Wallet, 'funded', 'yes')).toEqual(await member.find(Wallet, 'funded', 'yes'))
    expect(await app.transaction(async tx => (await tx.take(Wallet, 'funded', 'yes'))?.add())).toBe(2)
    expect((await app.read(Wallet, 'z', { maxAgeMs: 1_000 })).state.balance).toBe(0)
  }),
)

test('[CN1] a client uses its own indexes and versions', () =>
  play({}, async ({ connect, member }) => {
    const Newer = actor({
      type: 'wallets',
      version: 2,
      state: () => ({ cents: 0 }),
      migrations: {
        2: { from: ['balance'], to: ['cents'], run: ({ balance }) => ({ cents: 100 * balance }) },
      },
      index: { funded: ({ cents }) => cents },
      on: { add: wallet => ++wallet.cents },
    })
    const app = connect({ actors: [Newer] })
    await member.get(Wallet, 'a').add()
    expect(await app.find(Newer, 'funded', 100)).toHaveLength(1)
    expect(await app.get(Newer, 'a').add()).toBe(101)
    await expect(connect().get(Wallet, 'a').add()).rejects.toThrow(NewerState)
  }))

test('[CN2] a call and a subscription continue when the leader freezes', () =>
  play({}, async ({ sim, environment, connect, members }) => {
    const app = connect()
    await app.get(Wallet, 'a').add()
    const updates = app.watch(Wallet, 'a')
    await next(updates)
    await environment.sleep(1_500)
    sim.pause(members.find(({ leads }) => leads)?.node ?? '', 600_000)
    expect(await app.get(Wallet, 'a').add()).toBe(2)
    await next(updates, ({ actors }) => actors[0]?.state.balance === 2)
    expect(sim.now).toBeLessThan(15_000)
  }))

test.each([
  ['do not define it', { actors: [] }],
  ['are not workers', { runs: [chargedBy('member')], worker: false }],
  ['have several groups', { replicas: 3 }],
])('[CN6] [CN7] a worker runs a saga at once if the members %s', (_, options) =>
  play(options, async ({ sim, environment, connect }) => {
    connect({ runs: [chargedBy('worker')] })
    const TopUp = chargedBy('script')
    const script = connect({ runs: [TopUp], worker: false })
    await environment.sleep(2_000)
    expect(await script.run(TopUp, 'a', {})).toEqual({ charge: 'worker', credit: 1 })
    expect(sim.now).toBeLessThan(2_500)
  }),
)

test('[SG41] a worker that loses the race to start a saga runs the saga of the winner at once', () =>
  play({ actors: [] }, async ({ sim, environment, connect }) => {
    const change = () => environment.sleep(100).then(() => 'done')
    const Job = saga({ type: 'jobs', steps: { work: { change } } })
    const callers = [connect({ runs: [Job] }), connect({ runs: [Job], worker: false })]
    await environment.sleep(2_000)
    for (const results of await Promise.all(callers.map(caller => caller.run(Job, 'a', {}))))
      expect(results).toEqual({ work: 'done' })
    expect(sim.now).toBeLessThan(2_800)
  }))

test('[CN6] a saga and a timer wait for a worker that connects much later', () =>
  play({ actors: [] }, async ({ environment, connect }) => {
    const TopUp = chargedBy('script')
    const script = connect({ runs: [TopUp], worker: false })
    await script.transaction(tx => tx.run(TopUp, 'a', {}))
    await script.get(Wallet, 'b').bonusIn({ ms: 1_000 })
    await script.wiring.end()
    await environment.sleep(70_000)
    const worker = connect({ runs: [chargedBy('worker')] })
    await environment.sleep(65_000)
    expect((await worker.list(Wallet, '')).map(({ state }) => state.balance)).toEqual([1, 100])
  }))

test('[CN6] members without the code do not park a saga that waits for a busy worker', () =>
  play({ actors: [] }, async ({ environment, connect }) => {
    const call = () => environment.sleep(22_000).then(() => 'sent')
    const Mail = saga({ type: 'mails', steps: { send: { call, concurrency: 1, irreversible: true } } })
    const app = connect({ runs: [Mail] })
    const results = await Promise.all(['a', 'b', 'c', 'd'].map(key => app.run(Mail, key, {})))
    expect(results).toEqual(Array(4).fill({ send: 'sent' }))
  }))

test.each([
  ['no code', []],
  ['only the actors', plans.actors],
])('[CN6] dates, signals and timeouts reach a worker if the members have %s', (_, actors) =>
  play({ actors }, async ({ environment, connect }) => {
    const Checkout = saga({
      type: 'checkouts',
      steps: {
        payment: { wait: 'paid', timeoutMs: 2_000, onTimeout: 'continue' },
        book: {
          change: (tx, { payment }: { payment?: string }) => tx.get(Ledger, 'a').add(payment ?? 'unpaid'),
        },
      },
    })
    const code = { ...plans, runs: [...plans.runs, Checkout] }
    connect(code)
    const web = connect({ ...code, worker: false })
    await web.get(Plan, 'a').set(['renew', { at: 0 }])
    await web.transaction(tx => tx.signal(Checkout, 'early', 'paid', 'early'))
    for (const key of ['early', 'later', 'never'])
      await web.transaction(tx => tx.run(Checkout, key, {}, { at: 0 }))
    await environment.sleep(1_000)
    await web.transaction(tx => tx.signal(Checkout, 'later', 'paid', 'later'))
    await environment.sleep(4_000)
    expect(await web.get(Ledger, 'a').dates()).toEqual(['1970-01-01T00', 'early', 'later', 'unpaid'])
  }),
)

test.each(['closes', 'crashes'])(
  '[CN6] a member finishes the saga of a client that %s during a step',
  how => {
    const TopUp = chargedBy('member')
    return play({ runs: [TopUp] }, async ({ environment, connect, member }) => {
      let isDead = false
      const Hanging = topUp(never)
      const script = connect(
        { runs: [Hanging] },
        { ...immortal, sending: send => (isDead ? never() : send()) },
      )
      await script.transaction(tx => tx.run(Hanging, 'a', {}))
      await environment.sleep(100)
      if (how === 'closes') await script.wiring.end()
      isDead = true
      expect(await member.run(TopUp, 'a', {})).toEqual({ charge: 'member', credit: 1 })
    })
  },
)

test.each([{}, { replicas: 3 }])('[CN2] [CN3] outcomes are truthful under faults (%o)', layout => {
  const TopUp = chargedBy('client')
  const allowed = (error: unknown) => {
    if (error instanceof IndefiniteError) return [0, 1]
    if (error instanceof Unavailable) return [0]
    throw error
  }
  return simulate(
    {
      actors: [Wallet],
      runs: [TopUp],
      ...layout,
      clients: 1,
      callers: 4,
      seeds: Number(process.env.SEEDS ?? 2),
    },
    async (app, caller) => {
      const balances = []
      for (const key of ['a', 'b', 'c'].map(name => name + caller)) {
        const call: Promise<unknown> = key < 'c' ? app.get(Wallet, key).add() : app.run(TopUp, key, {})
        balances.push({ key, allowed: await call.then(() => [1], allowed) })
      }
      return balances
    },
    async (app, results) => {
      await new Promise(resolve => setTimeout(resolve, 3_600_000))
      for (const { key, allowed } of results.flatMap(balances => balances ?? []))
        expect(allowed).toContain(await app.get(Wallet, key).balance())
      for (const caller of results.keys())
        expect([undefined, 'completed']).toContain((await app.sagas.status(TopUp, `c${caller}`))?.state)
    },
  )
})
