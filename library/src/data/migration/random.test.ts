/** Migrations that crash run beside old and new writers. Each actor has one sequential writer, so its model is exact. */
import { type Random, Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process } from '../../hosts/simulation/process.ts'
import type { Mortal } from '../../hosts/simulation/step-faults.ts'
import { actor, type Context, type Counter, collection, counter, NewerState } from '../../index.ts'

interface Shared {
  /** The timers that were set, less those that have fired. */
  armed: number
  readonly visits: Counter
}

const shared = () => ({ armed: 0, visits: counter(0) })
const timers = {
  ring(state: Shared): void {
    state.armed -= 1
  },
}
const common = {
  visit: (state: Shared) => void state.visits.add(1),
  arm(state: Shared, ms: number, { timer }: Context<'ring'>): void {
    if (state.armed > 0) return
    state.armed += 1
    timer('ring', ms)
  },
  remove: (_state: Shared, _amount: number, { deleteActor }: Context) => deleteActor(),
}

const Old = actor({
  type: 'accounts',
  state: () => ({ ...shared(), credit: 0, ledger: [] as number[] }),
  timers,
  on: {
    ...common,
    add(account, amount: number) {
      account.credit += amount
      account.ledger.push(amount)
    },
  },
})

const New = actor({
  type: 'accounts',
  version: 2,
  state: () => ({ ...shared(), cents: 0, ledger: collection<number>() }),
  migrations: { 2: { from: ['credit'], to: ['cents'], run: ({ credit }) => ({ cents: 100 * credit }) } },
  index: { cents: account => account.cents },
  timers,
  on: {
    ...common,
    add(account, amount: number) {
      account.cents += 100 * amount
      account.ledger.append(amount)
    },
  },
})

/** The release after all rows were converted. */
const Final = actor({
  ...New.definition,
  migrations: { 2: { from: ['credit'], to: ['cents'], run: () => expect.unreachable('an old row is left') } },
} as never) as unknown as typeof New

/** A process that can be killed before or after each of its requests. */
function mortal(random: Random): Mortal & { readonly crashed: Promise<undefined> } {
  const { promise: crashed, resolve } = Promise.withResolvers<undefined>()
  const never = new Promise<never>(() => undefined)
  let isDead = false
  const hears = <T>(promise: Promise<T>): Promise<T> => promise.finally(() => (isDead ? never : undefined))
  return {
    crashed,
    hears,
    sending(send) {
      if (isDead) return never
      isDead = random.chance(0.05)
      if (isDead) resolve(undefined)
      return isDead && random.chance(0.5) ? never : hears(send())
    },
  }
}

async function play(seed: number, replicas: number | undefined): Promise<Set<string>> {
  const sim = new Simulation({ seed, nodes: nodesFor(replicas) })
  const random = sim.random.fork('test')
  const events = new Set<string>()
  await sim.play(async environment => {
    // The deadline outlasts every fault, so that each call of a writer has a known outcome.
    const code = { actors: [New], replicas, deadlineMs: 60_000 }
    const processes = sim.nodes.map(node => new Process({ sim, node, environment, asleepMs: () => 0 }, code))
    const [first] = processes as [Process]
    const connect = (type: object): Application =>
      first.connect(processes, immortal, () => false, { actors: [type as never], worker: false })
    const [old, current] = [connect(Old), connect(New)]
    const models = Array.from({ length: 8 }, (_, at) => ({
      key: `k${at}`,
      ledger: [] as number[],
      visits: 0,
    }))

    const write = async (model: (typeof models)[number]): Promise<void> => {
      for (let round = 0; round < 25; round++) {
        const method = random.pick(['add', 'add', 'add', 'visit', 'arm', 'remove'] as const)
        const amount = 1 + Math.floor(300 * random.next())
        const isOld = method !== 'remove' && random.chance(0.9)
        try {
          await (isOld ? old.get(Old, model.key) : current.get(New, model.key))[method](amount)
          if (method === 'add') model.ledger.push(amount)
          if (method === 'visit') model.visits += 1
          if (method === 'remove') Object.assign(model, { ledger: [], visits: 0 })
        } catch (error) {
          if (!(error instanceof NewerState)) throw error
          events.add('old code is rejected')
        }
        await compare(current, New, model)
        await environment.sleep(random.between(0, 10))
      }
    }
    const compare = async (app: Application, type: typeof New, model: (typeof models)[number]) => {
      const { key, ledger, visits } = model
      const { state } = await app.read(type, key)
      const cents = 100 * ledger.reduce((sum, amount) => sum + amount, 0)
      expect(state, `seed ${seed}, ${key}`).toMatchObject({ cents, visits, ledger: ledger.length })
      return state
    }
    let isWriting = true
    const migrateRepeatedly = async (): Promise<void> => {
      while (isWriting) {
        const life = mortal(random)
        const result = await Promise.race([first.joinedBy(life).migrate(), life.crashed])
        if (result === undefined) events.add('a migration crashes')
        if (result?.types[0]?.rewritten) events.add('a migration rewrites')
        for (const { kind } of result?.problems ?? []) events.add(kind)
        await environment.sleep(random.between(0, 40))
      }
    }
    const crashLeader = async (): Promise<void> => {
      await environment.sleep(random.between(100, 300))
      const victim = processes.find(({ leads }) => leads)?.node ?? first.node
      sim.crash(victim)
      await environment.sleep(random.between(0, 500))
      sim.restart(victim)
    }
    await current.count(New)
    const writers = Promise.all(models.map(write)).finally(() => {
      isWriting = false
    })
    await Promise.all([writers, migrateRepeatedly(), migrateRepeatedly(), crashLeader()])

    expect(await current.migrate()).toMatchObject({ problems: [], types: [{ oldestVersion: 2 }] })
    const final = connect(Final)
    expect(await final.check()).toMatchObject({ problems: [], checked: [{ outdated: 0 }] })
    await environment.sleep(3_000)
    for (const model of models) {
      expect(await compare(final, Final, model)).toMatchObject({ armed: 0 })
      const { entries } = await final.entries(Final, model.key, 'ledger')
      expect(entries.map(({ value }) => value)).toEqual(model.ledger)
    }
  })
  return events
}

const seeds = Number(process.env.SYNOD_MIGRATION_SEEDS || 2)
const firstSeed = seeds * Number(process.env.SYNOD_TEST_SEED || 1)

test.each([undefined, 3])(
  '[MG6] [MG8] [MG10] every actor equals its model, with replicas: %s',
  async replicas => {
    const events = new Set<string>()
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++)
      for (const event of await play(seed, replicas)) events.add(event)
    events.delete('oldWriter')
    expect([...events].sort()).toEqual([
      'a migration crashes',
      'a migration rewrites',
      'old code is rejected',
    ])
  },
)
