import { AsyncLocalStorage } from 'node:async_hooks'
import { KeyClaimPolicy } from '@synod/cluster/client/claim-policy.ts'
import { mark, registerSdk, request } from '@synod/cluster/client/tracing.fixture.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { applicationMetrics } from '../../hosts/join/metrics.ts'
import type { Process } from '../../hosts/simulation/process.ts'
import { saga } from '../../runs/journal/definition.ts'
import { collection } from '../collections/model/collection.ts'
import { actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import { play } from '../timers/cluster.fixture.ts'
import { day } from '../timers/plans.fixture.ts'

const user = new AsyncLocalStorage<string>()
const Mail = saga({ type: 'mails', steps: { send: { call: async ({ to }: { to: string }) => mark(to) } } })

type Kind = 'count' | 'append' | 'mail' | 'grow' | 'creep'

const Rental = actor({
  type: 'rentals',
  state: () => ({ kind: 'count', runs: 0, text: '', lines: collection<string>() }),
  timers: {
    bill(rental, { run }) {
      rental.runs += 1
      rental.text += rental.kind === 'grow' ? 'x'.repeat(10_000) : (user.getStore() ?? '')
      if (rental.kind === 'creep') rental.text += 'x'.repeat(3_000)
      if (rental.kind === 'append') rental.lines.append('x'.repeat(10_000))
      if (rental.kind === 'mail') run(Mail, `${rental.runs}`, { to: 'tenant' })
    },
  },
  on: {
    start(rental, { kind = 'count', missed = 'all' }: { kind?: Kind; missed?: 'all' | 'once' }, { timer }) {
      rental.kind = kind
      timer('bill', { cron: '@daily', missed })
    },
    stop({ runs }, _, { deleteActor }) {
      deleteActor()
      return runs
    },
    mail: (_rental, to: string, { run }) => run(Mail, to, { to }),
    text: ({ text }) => text,
    runs: ({ runs }) => runs,
    repair: rental => void Object.assign(rental, { kind: 'count', text: '' }),
  },
})

const code = { actors: [Rental], runs: [Mail] }
const onClients = { actors: [], sagas: [], clients: 1 }
const stops = {
  call: (app: Application) => app.get(Rental, 'a').stop(),
  transaction: (app: Application) =>
    app.transaction(tx =>
      tx
        .get(Rental, 'a')
        .stop()
        .catch(() => -1),
    ),
}

const counts = {
  call: (app: Application) => app.get(Rental, 'a').runs(),
  transaction: (app: Application) =>
    app.transaction(tx =>
      tx
        .get(Rental, 'a')
        .runs()
        .catch(() => -1),
    ),
}

function droppedIn(processes: readonly Process[]) {
  return processes
    .flatMap(({ application }) => applicationMetrics(application.wiring))
    .flatMap(({ name, samples }) => (name === 'synod_app_timer_runs_dropped_total' ? samples : []))
}

test.each([
  ['call', 'count', 600],
  ['transaction', 'count', 600],
  ['transaction', 'append', 300],
  ['call', 'mail', 700],
] as const)('[WT18] a %s waits for a backlog of runs that %s', (how, kind, days) =>
  play(async ({ app, jump, log }) => {
    await app.get(Rental, 'a').start({ kind })
    await jump(days * day, 0)
    expect([await counts[how](app), log]).toEqual([days, []])
  }, code),
)

test('[WT8, WT18] with several groups, a backlog starts every saga although the leader crashes', () =>
  play(
    async ({ sim, app, processes, jump }) => {
      await app.get(Rental, 'a').start({ kind: 'mail' })
      const groupOf = ({ application }: Process) => application.wiring.groups.of(rowKey('rentals', 'a'))
      const remote = (processes.find(one => !groupOf(one).isHere) as Process).application
      await jump(60 * day, 0)
      const counted = counts.transaction(remote)
      await jump(0, 20)
      sim.crash(processes.find(one => groupOf(one).replica.leads)?.node as string)
      expect(await counted).toBe(60)
      await jump(0, 5_000)
      for (let run = 1; run <= 60; run++)
        await expect(remote.run(Mail, `${run}`, { to: 'other' })).rejects.toThrow('other arguments')
    },
    { ...code, replicas: 3, deadlineMs: 60_000 },
  ))

test('[WT18] calls keep their order, and a short deadline loses no run, through a client without a worker', () =>
  play(async ({ connect, jump }) => {
    const [client, hasty] = [10_000, 20].map(deadlineMs =>
      connect({ ...code, worker: false, deadlineMs }),
    ) as [Application, Application]
    await client.get(Rental, 'a').start({})
    await jump(3_000 * day)
    await expect(hasty.get(Rental, 'a').text()).rejects.toThrow('still firing')
    expect((await client.read(Rental, 'a')).state.runs).toBeLessThan(3_000)
    expect(await Promise.all([counts.call(client), counts.call(client)])).toEqual([3_000, 3_000])
    await jump(3_000 * day)
    expect(
      await Promise.allSettled([counts.call(client), stops.call(client), counts.call(client)]),
    ).toMatchObject([{ reason: { name: 'Unavailable' } }, { status: 'fulfilled' }, { value: 0 }])
  }, onClients))

test.each(['call', 'transaction'] as const)('[WT18, WT19] a %s can end a backlog that cannot commit', how =>
  play(
    async ({ app, processes, jump }) => {
      await app.get(Rental, 'a').start({ kind: 'grow' })
      await jump(300 * day)
      const runs = await stops[how](app)
      expect(droppedIn(processes)).toEqual([
        { labels: { type: 'rentals', reason: 'cancelled' }, value: 300 - runs },
      ])
    },
    { ...code, deadlineMs: 2_000 },
  ),
)

test.each(['call', 'transaction'] as const)(
  '[WT18] a %s can repair a state whose backlog cannot commit',
  how =>
    play(async ({ app, jump }) => {
      await app.get(Rental, 'a').start({ kind: 'grow' })
      await jump(900 * day)
      const repair = (target: Pick<Application, 'get'>) => target.get(Rental, 'a').repair()
      const repaired = how === 'call' ? repair(app) : app.transaction(repair)
      expect(await repaired.then(() => counts.call(app))).toBe(900)
    }, code),
)

test.each([400, 900])(
  '[WT18] a repair succeeds behind a call that waits, if a later part of %i days cannot commit',
  days =>
    play(async ({ connect, jump }) => {
      const app = connect({ ...code, worker: false })
      const rental = app.get(Rental, 'a')
      await rental.start({ kind: 'creep' })
      await jump(days * day)
      const [, repaired] = await Promise.allSettled([
        rental.runs(),
        jump(0, 0.01).then(() => rental.repair()),
      ])
      expect([repaired.status, await rental.runs()]).toEqual(['fulfilled', days])
    }, onClients),
)

test.each(['mail', 'append'] as const)(
  '[WT18, WT23] only a cancellation precedes missed runs that %s',
  kind =>
    play(async ({ connect, jump }) => {
      const app = connect({ ...code, worker: false, deadlineMs: 60 })
      // The first election takes longer than that deadline.
      await jump(0)
      await app.get(Rental, 'a').start({ kind })
      await jump(30_000 * day)
      await expect(app.get(Rental, 'a').text()).rejects.toThrow('still firing missed timer runs')
      await expect(app.transaction(tx => tx.get(Rental, 'a').mail('owner'))).rejects.toThrow('still firing')
      expect(await stops.transaction(app)).toSatisfy((runs: number) => runs > 0 && runs < 30_000)
    }, onClients),
)

test('[WT24] the scheduler claims an actor for each further commit of its backlog', () => {
  // On a slow machine, commits are too far apart for the policy to request a claim.
  const policy = vi.spyOn(KeyClaimPolicy.prototype, 'mustClaim').mockReturnValue(false)
  const claims = vi.spyOn(KeyClaimPolicy.prototype, 'hadTurn')
  onTestFinished(() => {
    policy.mockRestore()
    claims.mockRestore()
  })
  return play(async ({ app, jump }) => {
    await app.get(Rental, 'a').start({})
    // These runs take three commits.
    await jump(600 * day)
    expect(await counts.call(app)).toBe(600)
    expect(claims).toHaveBeenCalledTimes(2)
  }, code)
})

test('[WT18] a call waits again for the next backlog of its actor', () =>
  play(async ({ app, jump }) => {
    await app.get(Rental, 'a').start({})
    await jump(600 * day, 0)
    await app.get(Rental, 'a').text()
    await jump(0, 10_000)
    await jump(600 * day, 0)
    expect(await counts.call(app)).toBe(1_200)
  }, code))

test.each(['members', 'clients'])('[WT19] dropped runs count once, with racing calls on %s', where =>
  play(
    async ({ processes, connect, jump, log }) => {
      const apps = processes.map(({ application }) => (where === 'members' ? application : connect(code)))
      const first = apps[0] as Application
      await first.get(Rental, 'a').start({ missed: 'once' })
      await jump(10 * day, 0)
      await Promise.all(
        apps.flatMap(app => [app.transaction(tx => tx.get(Rental, 'a').text()), app.get(Rental, 'a').text()]),
      )
      await jump(0, 3_000)
      expect(log).toEqual([expect.stringContaining('timer bill of rentals a dropped 9 missed runs')])
      expect(droppedIn(processes)).toEqual([{ labels: { type: 'rentals', reason: 'coalesced' }, value: 9 }])
    },
    where === 'members' ? code : onClients,
  ),
)

test('[WT20] a saga stays in the trace of its request', async () => {
  const sdk = registerSdk()
  await play(async ({ connect, jump }) => {
    const client = connect({ ...code, worker: false, spanAttributes: {} })
    await Promise.all(
      ['a', 'b', 'c'].map(to => request(`POST ${to}`, () => client.get(Rental, 'a').mail(to))),
    )
    await request('POST d', () => client.transaction(tx => tx.get(Rental, 'a').mail('d')))
    connect({ runs: [Mail], spanAttributes: {} })
    await jump(0, 3_000)
  }, onClients)
  for (const to of 'abcd')
    expect(sdk.paths()).toContain(
      `POST ${to} > ${to === 'd' ? 'transaction' : 'rentals.mail'} > rentals outbox > mails.send > ${to}`,
    )
})

test('[WT20, AP102] a saga of a timer is in the trace of that timer, never in that of a passing call', async () => {
  const sdk = registerSdk()
  await play(
    async ({ app, jump }) => {
      await app.get(Rental, 'a').start({ kind: 'mail' })
      await jump(day)
      await jump(day, 0)
      await request('GET', () => app.get(Rental, 'a').text())
      await jump(0)
    },
    { ...code, spanAttributes: {} },
  )
  expect(sdk.paths().filter(path => path.endsWith('tenant'))).toEqual([
    'rentals outbox > mails.send > tenant',
    'rentals timer > rentals outbox > mails.send > tenant',
  ])
})

test('[AP102, WT19] a transaction fires timers outside its async context, and reports their dropped runs', () =>
  play(async ({ processes, connect, jump }) => {
    const client = connect({ ...code, worker: false })
    await client.get(Rental, 'a').start({ missed: 'once' })
    await jump(3 * day)
    expect(await user.run('ann', () => client.transaction(tx => tx.get(Rental, 'a').text()))).toBe('')
    await client.wiring.end()
    expect(droppedIn(processes)).toMatchObject([{ value: 2 }])
  }, onClients))
