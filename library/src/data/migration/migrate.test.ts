import type { Operation } from '@synod/actors'
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import type { ProcessOptions } from '../../hosts/simulation/process.ts'
import { actor, DefiniteError, type Refused, saga, simulate, Unavailable, unique } from '../../index.ts'
import { indexIds } from '../model/indexes/labels.ts'
import { type Deployment, deploy, numbered } from '../queries/deployments.fixture.ts'
import type { Migration } from './migrate.ts'
import {
  dump,
  insert,
  oldStates,
  oldUser,
  storedRow,
  User,
  unindexableAge,
  userWith,
} from './releases.fixture.ts'

const Old = oldUser()

afterEach(() => void vi.restoreAllMocks())

type Program = (app: Application, old: Application, deployment: Deployment) => Promise<void>

/** The members have the new code, and a client has the old. */
function run(options: Partial<ProcessOptions>, program: Program): Promise<void> {
  return deploy({ actors: [User], ...options }, deployment =>
    program(deployment.members[0], deployment.connect({ actors: [Old] }), deployment),
  )
}

/** Runs `interfere` before the first commit that rewrites an actor. */
function beforeRewrite(
  { wiring: { store } }: Application,
  interfere: (operations: readonly Operation[]) => unknown,
): void {
  const commit = store.commitAlone.bind(store)
  const spy = vi.spyOn(store, 'commitAlone').mockImplementation(async (operations, ...rest) => {
    if (operations.some(({ key }) => key.endsWith('/users'))) {
      spy.mockRestore()
      await interfere(operations)
    }
    return commit(operations, ...rest)
  })
}

const keysByKind = ({ problems }: Migration) =>
  Object.fromEntries(
    problems.map(({ kind, examples }) => [kind, examples.flatMap(({ keys }) => keys).sort()]),
  )

test.each([undefined, 3])('[MG6] [MG8] [MG11] a client rewrites and enforces, with replicas: %s', replicas =>
  run({ replicas }, async (member, old, { connect }) => {
    await insert(old, Old, { ...oldStates(numbered('k', 20)), ann: { mail: 'ann', notes: ['a', 'b'] } })
    await old.get(Old, 'ann').visit()
    const app = connect({ actors: [User] })
    const users = { type: 'users', version: 2, count: 21, oldestVersion: 2, enforced: ['email'] }
    expect(await app.migrate()).toEqual({ problems: [], types: [{ ...users, rewritten: 21 }] })
    expect(await storedRow(app, 'k1000')).toEqual({ state: { email: 'k1000', age: 0 }, form: 2 })
    expect((await app.read(User, 'ann')).state).toEqual({ email: 'ann', age: 0, notes: 2, visits: 1 })
    expect((await app.entries(User, 'ann', 'notes')).entries.map(({ value }) => value)).toEqual(['a', 'b'])
    expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
    const before = await dump(app)
    expect(await member.migrate()).toEqual({ problems: [], types: [{ ...users, rewritten: 0 }] })
    expect(await dump(app)).toEqual(before)
  }),
)

test('[MG6] due timers, dates and the count of requests stay, and so does a state that equals the initial one', () => {
  const ring = vi.fn()
  const Mail = saga({ type: 'mails', steps: { send: { call: () => 1 } } })
  const Bell = actor({
    type: 'bells',
    state: () => ({ tone: 0, at: new Date(0) }),
    timers: { soon: () => void ring(), later: () => void ring() },
    on: {
      arm(bell, _args, { timer, run }) {
        bell.tone = 1
        timer('soon', 1)
        timer('later', { at: 4e12 })
        run(Mail, 'm')
      },
      tune: bell => void Object.assign(bell, { tone: 1 }),
      request: (_bell, _args, { run }) => run(Mail, 'p'),
    },
  })
  const state = { pitch: 5, at: new Date(0) }
  const migrations = { 2: { from: ['tone'], to: ['pitch'], run: () => ({ pitch: 5 }) } }
  const Next = actor({ ...Bell.definition, version: 2, state: () => state, migrations } as never)
  // No worker defines the type, so its timers and requests stay where they are.
  return deploy({}, async ({ connect, environment }) => {
    const [old, app] = [connect({ actors: [Bell], runs: [Mail] }), connect({ actors: [Next] })]
    await Promise.all([old.get(Bell, 'a').arm(), old.get(Bell, 'b').tune(), old.get(Bell, 'c').request()])
    await environment.sleep(100)
    const rows = () => Promise.all(['a', 'b', 'c'].map(key => storedRow(app, key, 'bells')))
    const before = await rows()
    expect(before).toMatchObject([{ timers: {}, dates: {}, sent: 1 }, {}, { isPlaceholder: true }])
    expect((await app.migrate()).types).toMatchObject([{ rewritten: 3, oldestVersion: 2 }])
    const stored = { pitch: 5, at: { $date: expect.any(String) } }
    expect(await rows()).toEqual(before.map(row => ({ ...row, state: stored, taggedForm: 2 })))
    expect(ring).not.toHaveBeenCalled()
  })
})

test('[MG6] a write has index labels, and loses no concurrent change or deletion', () =>
  run({}, async (app, old, { members: [, other] }) => {
    await insert(old, Old, oldStates(['ann', 'bob', 'cem', 'dee']))
    let labels: unknown
    beforeRewrite(app, async ([first]) => {
      labels = first?.op === 'put' && first.indexLabels
      await old.get(Old, 'ann').set({ age: 1 })
      await other.get(User, 'bob').set({ age: 2 })
      await other.get(User, 'cem').remove()
    })
    expect(await app.migrate()).toMatchObject({ problems: [], types: [{ count: 3, rewritten: 2 }] })
    expect(labels).toEqual(expect.arrayContaining([...indexIds(User).values()]))
    const ages = (await app.list(User, '')).map(({ key, state }) => `${key} ${state.age}`)
    expect(ages).toEqual(['ann 1', 'bob 2', 'dee 0'])
  }))

test('[MG6] a value that only the rewrite adds to a unique index is looked up', () => {
  let calls = 0
  // Each evaluation gives another value.
  const Varying = userWith({
    migrations: { 2: { from: ['mail'], to: ['email'], run: () => ({ email: `${calls++}` }) } },
    index: { email: unique(({ email }: { email: string }) => email) },
  })
  return deploy({}, async ({ connect }) => {
    const [old, app] = [connect({ actors: [Old] }), connect({ actors: [Varying] })]
    await insert(old, Old, oldStates(['ann']))
    beforeRewrite(app, operations => expect(operations[0]).toHaveProperty('ranges'))
    expect(await app.migrate()).toMatchObject({ problems: [], types: [{ rewritten: 1 }] })
  })
})

test('[MG7] [MG10] [MG11] rows that fail stay unchanged, and keep their step and the constraint pending', () =>
  run({}, async (app, old, { connect }) => {
    const failing = { bob: { mail: 'unmigratable' }, cem: { age: -1 }, dee: { age: unindexableAge } }
    await insert(old, Old, { ...failing, ...oldStates(['ann', 'zoe']) })
    const Newer = userWith({ version: 3, index: {} })
    await connect({ actors: [Newer] })
      .get(Newer, 'new')
      .set({ age: 1 })
    const rows = () => Promise.all([...Object.keys(failing), 'new'].map(key => storedRow(app, key)))
    const before = await rows()
    const result = await app.migrate()
    expect(keysByKind(result)).toEqual({
      migration: ['bob'],
      state: ['cem'],
      index: ['dee'],
      newer: ['new'],
      constraint: [],
    })
    expect(result.types).toMatchObject([{ rewritten: 2, oldestVersion: 1, enforced: [] }])
    expect(await rows()).toEqual(before)
  }))

test('[MG7] the result of a faulty step does not replace the state', () =>
  deploy({}, async ({ connect }) => {
    await insert(connect({ actors: [Old] }), Old, oldStates(['ann']))
    for (const run of [async () => ({ email: 'ann' }), () => undefined, () => ({ email: new Map() })]) {
      const migrations = { 2: { from: ['mail'], to: ['email'], run } }
      const app = connect({ actors: [userWith({ migrations, schema: {}, index: {} })] })
      expect(keysByKind(await app.migrate())).toEqual({ migration: ['ann'] })
    }
  }))

test('[MG7] [MG11] a rejected write and a duplicate are reported', () =>
  run({}, async (app, old, { connect }) => {
    await insert(old, Old, { ann: { mail: 'x' }, bob: { mail: 'X' } })
    expect(keysByKind(await app.migrate())).toEqual({ duplicate: ['ann', 'bob'] })
    await app.get(User, 'bob').set({ email: 'y' })
    expect(await app.migrate()).toMatchObject({ problems: [], types: [{ enforced: ['email'] }] })
    const Unchecked = userWith({ version: 3, index: {} })
    expect(keysByKind(await connect({ actors: [Unchecked] }).migrate({ force: true }))).toEqual({
      write: ['ann', 'bob'],
    })
  }))

test.each([
  [{ version: 1, migrations: {} }, 'with version 1 instead of 2'],
  [{ version: 3 }, 'with version 3 instead of 2'],
  [{ index: {} }, 'without the unique index email'],
  [{ state: () => ({ email: '', age: 0 }), schema: {} }, 'without the collection notes'],
])('[MG9] it does not start while a member defines %j', (changes, difference) =>
  run({}, async (app, old, { members: [, other] }) => {
    await insert(old, Old, oldStates(['ann']))
    other.wiring.registry.actors.set('users', userWith(changes))
    const before = await dump(app)
    const error = await app.migrate().catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(DefiniteError)
    expect(String(error)).toContain(`member n2 defines users ${difference}`)
    expect(await dump(app)).toEqual(before)
  }),
)

test('[MG9] [MG10] force overrides a silent or older member, whose branch must stay', () =>
  run({}, async (app, old, { sim, members: [, other] }) => {
    await insert(old, Old, oldStates(['ann']))
    beforeRewrite(app, () => other.wiring.registry.actors.set('users', Old))
    await expect(app.migrate()).rejects.toThrow('member n2 defines users with version 1')
    expect(await app.constraints.list()).toMatchObject([{ rejectsOtherWriters: false }])
    expect((await app.migrate({ force: true })).types).toMatchObject([
      { oldestVersion: 1, enforced: ['email'] },
    ])
    other.wiring.registry.actors.set('users', User)
    sim.crash(other.wiring.groups.all[0].replica.node)
    await expect(app.migrate({ timeoutMs: 0 })).rejects.toThrow('cannot tell which code runs on n2')
    expect((await app.migrate({ force: true })).types).toMatchObject([{ oldestVersion: 1 }])
  }))

test('[MG10] [MG11] a row that old code creates behind the scan keeps the branch, and the constraint pending', () =>
  run({}, async (app, old) => {
    await insert(old, Old, oldStates(['bob']))
    beforeRewrite(app, () => insert(old, Old, oldStates(['ann'])))
    const result = await app.migrate()
    expect(keysByKind(result)).toEqual({ oldWriter: ['ann'], constraint: [] })
    expect(result.types).toMatchObject([{ rewritten: 2, oldestVersion: 1, enforced: [] }])
    expect(await app.migrate()).toMatchObject({
      problems: [],
      types: [{ oldestVersion: 2, enforced: ['email'] }],
    })
  }))

test('[MG12] it waits while storage is full, until its timeout or its end', () => {
  let reason: string | undefined
  return run({ capacityError: () => reason }, async (app, old, { environment, members: [, other] }) => {
    await insert(old, Old, { ann: { notes: ['a'] }, bob: { notes: ['b'] } })
    reason = 'the disk is full'
    const error = (await app.migrate({ timeoutMs: 500 }).catch((thrown: unknown) => thrown)) as Refused
    expect(error.isStorageFull).toBe(true)
    const ended = other.migrate({ onProgress: ({ waitingFor }) => waitingFor && other.wiring.end() })
    await expect(ended).rejects.toThrow(reason)
    const times: number[] = []
    const onProgress = ({ waitingFor }: { waitingFor?: string }): void => {
      if (waitingFor?.includes('the disk is full') && times.push(environment.nowMs()) === 6)
        reason = undefined
    }
    expect(await app.migrate({ onProgress })).toMatchObject({ problems: [], types: [{ rewritten: 2 }] })
    const [first = 0, second = 0, , , fifth = 0, sixth = 0] = times
    expect(sixth - fifth).toBeGreaterThan(4 * (second - first))
  })
})

test('[MG8] [MG12] a limited migration is aborted, and continues through an overload', () =>
  run({}, async (app, old, { environment }) => {
    await insert(old, Old, oldStates(numbered('k', 50)))
    const abort = new AbortController()
    void environment.sleep(1_000).then(() => abort.abort(new Error('stop')))
    await expect(app.migrate({ actorsPerSecond: 20, signal: abort.signal })).rejects.toThrow('stop')
    const { outdated = 0 } = (await app.check()).checked[0] ?? {}
    expect(outdated).toBeGreaterThanOrEqual(28)
    expect(outdated).toBeLessThan(50)
    beforeRewrite(app, () => Promise.reject(new Unavailable('overloaded')))
    expect(await app.migrate()).toMatchObject({ problems: [], types: [{ rewritten: outdated }] })
  }))

test('[MG6] both functions work in a simulation, and reject invalid options', () =>
  simulate({ actors: [User], faults: false }, async app => {
    await app.get(User, 'ann').set({ email: 'ann' })
    expect(await app.migrate({ actors: [User] })).toMatchObject({ problems: [], types: [{ count: 1 }] })
    for (const options of [{ rate: 1 }, { actorsPerSecond: 0 }, { force: 'yes' }, { timeoutMs: -1 }])
      await expect(app.migrate(options as never)).rejects.toThrow(Object.keys(options)[0])
    await expect(app.migrate({ actors: [actor({ type: 'others', state: () => ({}) })] })).rejects.toThrow(
      'not registered',
    )
    await expect(app.check({ sagas: [] } as never)).rejects.toThrow('check has no option sagas')
  }))
