import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import { play, playGroups } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Impossible } from '../../runs/journal/errors.ts'
import { append, Ledger, untilAborted, withService } from '../../runs/worker/sagas.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { ErasureBlocked, ErasureIncomplete, KeyErased } from './model/errors.ts'
import { Account, Checkout, definitions, empty, populate, Signup } from './tenant.fixture.ts'

const fill = (app: App, count: number) =>
  Promise.all(Array.from({ length: count }, (_, at) => app.get(Ledger, `acme/${at}`).append('x')))

test('[ER1] any process erases one tenant, without its definitions or a replica', () =>
  playGroups(
    at => (at === 0 ? [Account] : []),
    async ({ apps, processes }) => {
      const stored = () =>
        JSON.stringify(processes.map(one => one.replicas.map(({ changeStream }) => changeStream.snapshot())))
      for (const [at, app] of apps.entries()) {
        await populate(apps[0], `acme${at}2`)
        const rows = await populate(apps[0], `acme${at}`)
        expect(stored()).toContain(`acme${at}-value`)
        expect(await app.erase(`acme${at}/`)).toEqual({ rows })
        expect(await app.erase(`acme${at}/`)).toEqual({ rows: 0 })
        expect(await apps[0].get(Account, `acme${at}`).read()).toEqual(empty)
        expect(await apps[0].get(Account, `acme${at}/a`).read()).toEqual(empty)
        expect(await app.erase(`acme${at}2/`)).toEqual({ rows })
      }
    },
    definitions.runs,
  ))

test('[ER1] other prefixes and unknown options are rejected', () =>
  play([Ledger], async ({ apps: [app] }) => {
    await fill(app, 1)
    for (const prefix of ['', '/', 'acme', 'acme//', 'acme/0/', '/acme/', '\ud800/', undefined, ['acme/']])
      await expect(app.erase(prefix as string)).rejects.toThrow(TypeError)
    for (const options of [{ dryRun: true }, { cancelSagas: 'no' }])
      await expect(app.erase('acme/', options as never)).rejects.toThrow(TypeError)
    expect(await app.erase('acme/')).toEqual({ rows: 1 })
  }))

test('[ER2] another process finishes an interrupted erasure of several batches', () =>
  play([Ledger], async ({ apps: [first, second] }) => {
    await fill(first, 1_100)
    const interrupted = second.erase('acme/').catch(error => error)
    while ((await first.get(Ledger, 'acme/0').read()).length > 0);
    await second.wiring.end()
    expect(await interrupted).toBeInstanceOf(ErasureIncomplete)
    const { rows } = await first.erase('acme/')
    expect(rows).toBeGreaterThan(0)
    expect((await interrupted).message).toContain(`at least ${1_100 - rows} rows`)
  }))

test('[ER2] concurrent erasures delete each row once', () =>
  play([Ledger], async ({ apps }) => {
    await fill(apps[0], 300)
    const results = await Promise.all(apps.map(app => app.erase('acme/')))
    expect(results.reduce((sum, { rows }) => sum + rows, 0)).toBe(300)
  }))

test('[ER3] a running saga blocks the erasure, and cancelSagas refunds it first', () =>
  withService(async service => {
    const refunds: string[] = []
    service.deploy({
      charge: { call: async () => 1, undo: { call: async (_, key) => void refunds.push(key) } },
      ship: { call: untilAborted },
    })
    await fill(service.app(), 300)
    void service.run('acme/1')
    await service.sleep(500)
    const sagas = [{ type: 'orders', key: 'acme/1' }]
    await expect(service.app(1).erase('acme/')).rejects.toMatchObject({ name: 'ErasureBlocked', sagas })
    expect(refunds).toEqual([])
    expect(await service.app(1).erase('acme/', { cancelSagas: true })).toEqual({ rows: 301 })
    expect(refunds).toEqual(['orders/acme/1/charge'])
  }))

test('[ER3] a parked refund blocks the erasure, even after its type was removed', () =>
  withService(async service => {
    const reject = () => Promise.reject(new Impossible('declined'))
    service.deploy({ charge: { call: async () => 1, undo: { call: reject } }, ship: { call: reject } })
    await service.run('acme/1')
    await service.reaches('parked', 'acme/1')
    await service.sleep(500)
    service.deploy(() => undefined)
    await expect(service.app().erase('acme/', { cancelSagas: true })).rejects.toThrow(ErasureBlocked)
    await service.command('skip', 'acme/1')
    expect(await service.app().erase('acme/')).toEqual({ rows: 1 })
  }))

test('[ER3] a saga that starts during the erasure keeps its journal', () =>
  withService(async service => {
    service.deploy({ ship: { call: untilAborted } })
    await fill(service.app(), 1_100)
    const erased = service
      .app(1)
      .erase('acme/')
      .catch(error => error)
    while ((await service.ledger('acme/0')).length > 0);
    void service.run('acme/1')
    expect(await erased).toMatchObject({ name: 'ErasureIncomplete', cause: { name: 'ErasureBlocked' } })
    expect(await service.status('acme/1')).toMatchObject({ state: 'running' })
  }))

test('[ER3] waiting and scheduled sagas are cancelled, and a late signal stores nothing', () =>
  play(
    [],
    async ({ apps: [app] }) => {
      await app.transaction(async tx => {
        await tx.run(Checkout, 'acme/waiting', {})
        await tx.run(Checkout, 'acme/scheduled', {}, { delayMs: 3_600_000 })
      })
      await expect(app.erase('acme/')).rejects.toThrow(ErasureBlocked)
      expect(await app.erase('acme/', { cancelSagas: true })).toEqual({ rows: 2 })
      await expect(app.transaction(tx => tx.signal(Checkout, 'acme/waiting', 'paid', 1))).rejects.toThrow(
        KeyErased,
      )
    },
    [],
    () => [Checkout],
  ))

test('[ER2] a step of a saga outside the tenant can erase it', () =>
  withService(async service => {
    service.deploy({ erase: { call: () => service.app().erase('acme/') } })
    await fill(service.app(), 2)
    expect(await service.run('deletion-1')).toEqual({ erase: { rows: 2 } })
  }))

test('[ER3] a saga that an actor has requested starts before the actor is erased', () => {
  const Payer = actor({
    type: 'payers',
    state: () => ({}),
    on: { pay: (_state, _, { run }) => run(Signup, 'payout', { note: 'owed' }) },
  })
  return play([Payer], async ({ apps }) => {
    const [app] = apps
    await app.get(Payer, 'acme').pay()
    await expect(app.erase('acme/')).rejects.toMatchObject({ sagas: [{ type: 'signups', key: 'payout' }] })
    for (const one of apps) one.wiring.define([], [Signup])
    await app.erase('acme/')
    expect(await app.sagas.status(Signup, 'payout')).toBeDefined()
  })
})

test('[ER3] a requested saga on an earlier page is cancelled before any actor is deleted', () => {
  const seen: string[][] = []
  const Order = saga({
    type: 'orders',
    steps: {
      book: {
        change: async () => 1,
        undo: { change: async tx => void seen.push(await tx.get(Ledger, 'acme/0').read()) },
      },
      paid: { wait: 'paid', timeoutMs: 3_600_000 },
    },
  })
  const User = actor({
    type: 'users',
    state: () => ({ isActive: false }),
    on: {
      activate: user => {
        user.isActive = true
      },
      order: (_user, _, { run }) => run(Order, 'acme/1', {}),
    },
  })
  return play([Ledger, User], async ({ apps, environment }) => {
    const [app] = apps
    await fill(app, 260)
    await Promise.all(Array.from({ length: 260 }, (_, at) => app.get(User, `acme/${at}`).activate()))
    await app.get(User, 'acme/last').order()
    const erased = app.erase('acme/', { cancelSagas: true })
    await environment.sleep(300)
    for (const one of apps) one.wiring.define([], [Order])
    // The placeholder of the last user, and the mark that would remove it, count too.
    expect(await erased).toEqual({ rows: 523 })
    expect(seen.at(-1)).toEqual(['x'])
  })
})

test('[ER3] cancelSagas also cancels a saga that starts during the erasure', () =>
  withService(async service => {
    service.deploy({ ship: { call: untilAborted } })
    await fill(service.app(), 1_100)
    const erased = service.app(1).erase('acme/', { cancelSagas: true })
    while ((await service.ledger('acme/0')).length > 0);
    const run = service.run('acme/1')
    expect(await erased).toEqual({ rows: 1_101 })
    expect(await run).toBeInstanceOf(Error)
  }))

test('[ER4] a cron schedule that starts sagas ends with its tenant', () => {
  const Plan = actor({
    type: 'plans',
    state: () => ({}),
    timers: { renew: (_plan, { key, scheduledAtMs, run }) => run(Checkout, `${key}/${scheduledAtMs}`, {}) },
    on: { start: (_plan, _, { timer }) => timer('renew', { cron: '* * * * * *' }) },
  })
  return play(
    [Plan],
    async ({ apps: [app], environment }) => {
      await app.get(Plan, 'acme').start()
      await environment.sleep(3_000)
      expect((await app.erase('acme/', { cancelSagas: true })).rows).toBeGreaterThan(2)
      await environment.sleep(3_000)
      expect(await app.erase('acme/')).toEqual({ rows: 0 })
    },
    [Plan],
    () => [Checkout],
  )
})

test('[ER4] busy timers neither prevent the erasure nor bring their actors back', () =>
  play([Account], async ({ apps: [first, second], environment }) => {
    const accounts = ['a', 'b', 'c'].map(name => first.get(Account, `acme/${name}`))
    for (const account of accounts) await account.tickIn(0)
    await environment.sleep(300)
    // Each account has a second row for its counter.
    expect(await second.erase('acme/')).toEqual({ rows: 6 })
    await environment.sleep(1_000)
    for (const account of accounts) expect(await account.read()).toEqual(empty)
  }))

test('[ER4] continuous writers fail the erasure, and never bring erased values back', () =>
  play([Ledger], async ({ apps: [first, second] }) => {
    await first.get(Ledger, 'acme/0').append('old')
    let [isWriting, next] = [true, 1]
    const writers = Array.from({ length: 4 }, async () => {
      while (isWriting) await first.get(Ledger, `acme/${next++}`).append('new')
    })
    await expect(second.erase('acme/')).rejects.toThrow('still being written to')
    isWriting = false
    await Promise.all(writers)
    await first.get(Ledger, 'acme/0').append('new')
    expect(await first.get(Ledger, 'acme/0').read()).toEqual(['new'])
  }))

test('[ER5] an erased key is rejected until it would have expired, and new keys work', () =>
  withService(
    async service => {
      service.deploy({ book: append('booked') })
      const pay = (key: string) => service.app().once(key, tx => tx.get(Ledger, 'platform').append(key))
      await pay('acme/1')
      await service.run('acme/1')
      await service.sleep(3_000)
      await service.app(1).erase('acme/')
      await expect(pay('acme/1')).rejects.toThrow(KeyErased)
      expect(await service.run('acme/1')).toBeInstanceOf(KeyErased)
      expect(await service.app(1).erase('acme/')).toEqual({ rows: 0 })
      await pay('acme/2')
      expect(await service.ledger('platform')).toEqual(['acme/1', 'acme/2'])
      await service.sleep(3_500)
      expect(service.app().wiring.groups.all[0].keyCount).toBe(1)
      await pay('acme/1')
    },
    { idempotency: { retentionMs: 5_000 } },
  ))

test('[ER5] under faults, retries that race with an erasure pay once', () => {
  const retried = async (call: () => Promise<unknown>): Promise<unknown> =>
    call().catch(error => {
      if (error instanceof Unavailable || error instanceof IndefiniteError) return retried(call)
      if (!(error instanceof KeyErased)) throw error
    })
  return simulate(
    { actors: [Ledger], seeds: 3, replicas: 3 },
    async app => {
      const pay = () => retried(() => app.once('acme/1', tx => tx.get(Ledger, 'platform').append('paid')))
      const erase = () => retried(() => app.erase('acme/'))
      for (let round = 0; round < 3; round++) await Promise.all([pay(), pay(), erase()])
    },
    async app => {
      expect(await app.get(Ledger, 'platform').read()).toEqual(['paid'])
      expect(await app.erase('acme/')).toEqual({ rows: 0 })
    },
  )
})
