import { afterEach, expect, test, vi } from 'vitest'
import { actor, each, saga, simulate, unique, workflow } from '../../index.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import type { DataCheck } from './check.ts'
import { duplicateLimits } from './duplicates.ts'
import { dump, insert, oldStates, oldUser, User, unindexableAge, userWith } from './releases.fixture.ts'

const Old = oldUser()
const limits = { ...duplicateLimits }

afterEach(() => {
  Object.assign(duplicateLimits, limits)
  vi.restoreAllMocks()
})

/** For each problem, its count and the keys of its examples. */
function summary({ problems }: DataCheck): Record<string, unknown> {
  return Object.fromEntries(
    problems.map(({ kind, name, count, examples }) => [
      [kind, name].join(' ').trim(),
      [count, ...examples.map(({ keys }) => keys.join('+')).sort()],
    ]),
  )
}

test.each([undefined, 3])('[MG1] [MG2] [MG3] new code finds each problem, with replicas: %s', replicas =>
  deploy({ actors: [Old], replicas }, async ({ members: [member], connect }) => {
    await insert(member, Old, {
      ann: { mail: 'ann', notes: ['a'] },
      'a/ann': { mail: 'ANN' },
      bob: { mail: 'unmigratable' },
      cem: { age: -1 },
      dee: { age: unindexableAge, mail: 'dee' },
      eve: { notes: ['a', 1, 2] },
      fay: { notes: [undefined] },
    })
    await member.get(Old, 'counted').visit()
    const Newer = userWith({ version: 3, index: {} })
    await connect({ actors: [Newer] })
      .get(Newer, 'new')
      .set({ age: 1 })
    const before = await dump(member)
    const indexes = (): unknown => member.wiring.groups.all.map(({ changeStream }) => changeStream.indexes())
    const defined = indexes()
    for (const app of [member, connect({ actors: [] })]) {
      const result = await app.check({ actors: [User], onProgress: () => undefined })
      expect(summary(result)).toEqual({
        'duplicate email': [1, 'a/ann+ann'],
        migration: [2, 'bob', 'fay'],
        state: [1, 'cem'],
        'index decade': [1, 'dee'],
        'entry notes': [2, 'eve', 'eve'],
        newer: [1, 'new'],
      })
      expect(result).toMatchObject({ checked: [{ type: 'users', count: 9, outdated: 6 }], unchecked: [] })
    }
    expect(await dump(member)).toEqual(before)
    expect(indexes()).toEqual(defined)
    expect(member.wiring.registry.actors.get('users')?.definition).toBe(Old.definition)
  }),
)

test('[MG1] it fires no timer that is due', () => {
  const ring = vi.fn()
  const Bell = actor({
    type: 'bells',
    state: () => ({}),
    timers: { ring: () => void ring() },
    on: { arm: (_bell, _args, { timer }) => timer('ring', 1) },
  })
  return deploy({}, async ({ connect, environment }) => {
    const app = connect({ actors: [Bell] })
    await app.get(Bell, 'a').arm()
    await environment.sleep(100)
    expect(await app.check()).toMatchObject({ problems: [], checked: [{ count: 1 }] })
    expect(ring).not.toHaveBeenCalled()
  })
})

test('[MG2] stored entries count unless they are garbage, and an invalid definition is reported', () => {
  const Lax = userWith({ schema: {} })
  return deploy({ actors: [Lax] }, async ({ members: [app] }) => {
    for (const key of ['ann', 'bob']) for (const text of ['a', 1]) await app.get(Lax, key).note(text)
    // The scan sees the entries of bob as it would before the collector deletes them.
    const { store } = app.wiring
    const stale = await app.wiring.calls.unrecorded(caller => store.scan('', undefined, caller))
    await app.get(Lax, 'bob').clear()
    vi.spyOn(store, 'scan').mockResolvedValueOnce(stale)
    const { problems } = await app.check({ actors: [User] })
    const examples = [{ keys: ['ann'], message: expect.stringContaining('entry 1 of notes') }]
    expect(problems).toEqual([{ kind: 'entry', type: 'users', name: 'notes', count: 1, examples }])
    const Broken = actor({ type: 'broken', state: () => ({ seen: new Set() }) as object })
    expect(summary(await app.check({ actors: [Broken] }))).toEqual({ definition: [1, ''] })
  })
})

test('[MG3] a value that moves during the check is no duplicate', () =>
  deploy({ actors: [Old] }, async ({ members: [app] }) => {
    await insert(app, Old, { ann: { mail: 'x' }, bob: { mail: 'x' } })
    const { store } = app.wiring
    const torn = await app.wiring.calls.unrecorded(caller => store.scan('', undefined, caller))
    await insert(app, Old, { ann: { mail: 'y' } })
    vi.spyOn(store, 'scan').mockResolvedValue(torn)
    expect((await app.check({ actors: [User] })).problems).toEqual([])
  }))

test('[MG2] [MG4] counts are complete when the hashes, suspects and examples exceed their limits', () =>
  deploy({ actors: [Old] }, async ({ members: [app] }) => {
    const keys = numbered('k', 1_100)
    // 20 values have two actors, and one value has 100.
    const mailOf = (at: number): string => (at < 1_000 ? `${at % 980}` : 'same')
    await insert(app, Old, Object.fromEntries(keys.map((key, at) => [key, { mail: mailOf(at), age: -at }])))
    const index = {
      ...User.definition.index,
      parts: unique(each(({ email }: { email: string }) => [email, email])),
    }
    Object.assign(duplicateLimits, { hashes: 1_024, suspects: 4 })
    const phases: string[] = []
    const { problems } = await app.check({
      actors: [userWith({ index })],
      onProgress: ({ phase, done, total }) => done === total && phases.push(phase),
    })
    expect(problems.map(({ kind, name, count }) => [kind, name, count])).toEqual([
      ['state', undefined, 1_099],
      ['duplicate', 'email', 21],
      ['duplicate', 'parts', 21],
    ])
    expect(problems[0]?.examples).toHaveLength(10)
    expect(phases.filter(phase => phase === 'duplicates').length).toBeGreaterThan(2)
  }))

test('[MG5] it reports incompatible runs, and types without a definition', () => {
  const call = (): string => 'done'
  const steps = { charge: { call, undo: { call } }, paid: { wait: 'paid' }, ship: { call } }
  const orderWith = (own: object) => saga({ type: 'orders', steps: own as typeof steps })
  const flowWith = (name: string) =>
    workflow({
      type: 'flows',
      async run(ctx) {
        await ctx.step(name, call)
        await ctx.sleep(1e9)
      },
    })
  const [Order, Flow] = [orderWith(steps), flowWith('first')]
  return simulate({ actors: [Old], runs: [Order, Flow], faults: false }, async app => {
    await insert(app, Old, oldStates(['ann']))
    await app.start(Order, {}, { key: 'o' })
    await app.start(Flow, undefined, { key: 'f' })
    await new Promise(resolve => setTimeout(resolve, 1_000))
    expect(await app.check()).toMatchObject({
      problems: [],
      checked: [{ count: 1 }, { count: 1 }, { count: 1 }],
    })
    const messages = async (run: object): Promise<string[]> =>
      (await app.check({ runs: [run as never] })).problems.flatMap(({ kind, examples }) =>
        examples.map(({ keys, message }) => `${kind} ${keys}: ${message}`),
      )
    const { ship, ...withoutShip } = steps
    expect(await messages(orderWith(withoutShip))).toEqual([expect.stringMatching(/^run o: .*step ship/)])
    expect(await messages(orderWith({ ...steps, ship: { ...ship, retired: true } }))).toEqual([])
    expect(await messages(orderWith({ ...steps, charge: { call } }))).toEqual([
      expect.stringContaining('cannot compensate the step charge'),
    ])
    expect(await messages(flowWith('renamed'))).toEqual([expect.stringMatching(/^run f: .*renamed/)])
    expect((await app.check({ actors: [], runs: [] })).unchecked).toEqual(
      ['users', 'flows', 'orders'].map(type => ({ type, count: 1 })),
    )
  })
})
