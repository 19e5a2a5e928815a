/** Constraints across deployments that change, rename and remove their indexes. */
import { describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, counter, job, Refused, saga, UniqueViolation, unique, workflow } from '../../index.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import { scanMetric } from '../replica/scan-reports.ts'
import { maxRecordedIndexes } from './constraint-entries.ts'
import { User, userWithoutIndex, writeByName } from './users.fixture.ts'

const state = () => ({ email: null as string | null, name: '' })
const Listed = actor({ type: 'users', state, index: { email: unique('email') } })
const define = (changes: object) => actor({ type: 'users', state, ...changes }) as unknown as typeof Listed
const Plain = define({})
const stateOf = async (app: Application) => (await app.constraints.list())[0]?.state

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test('[UQ8] a write under another function makes the constraint pending, and migrate checks it again', () =>
    deploy({ actors: [User], replicas }, async ({ members: [app], connect }) => {
      const index = { email: unique(({ email }: { email: string }) => email.toLowerCase()) }
      const Folded = define({ state: User.definition.state, index, indexVersions: { email: 2 } })
      const next = connect({ actors: [Folded] })
      await app.get(User, 'a').create({ email: 'ann' })
      for (const key of numbered('k', 20)) {
        await next.constraints.enforce(Folded, 'email')
        await next.get(Folded, key).create({ email: key })
        expect(await stateOf(app)).toBe('enforced')
        await app.get(User, key).update({ name: key })
        expect(await stateOf(app)).toBe('pending')
      }
      await next.constraints.enforce(Folded, 'email')
      await app.get(User, 'b').create({ email: 'ANN' })
      expect((await next.migrate()).problems).toMatchObject([
        { kind: 'duplicate', examples: [{ keys: ['a', 'b'] }] },
      ])
    }))

  test.each([
    ['removed the index', Plain],
    ['removed unique', define({ index: { email: 'email' } })],
    ['renamed the index', define({ index: { byEmail: unique('email') } })],
    ['reused the name', define({ index: { email: 'name' } })],
    ['added an unrelated step', define({ version: 2, migrations: { 2: { from: ['phone'], to: [] } } })],
  ])('[UQ9] [UQ10] code that has %s obeys the constraint', (_, Next) =>
    deploy({ actors: [Next], replicas }, async ({ members: [app, other], connect }) => {
      const first = connect({ actors: [Listed] })
      await first.get(Listed, 'a').create({ email: 'a' })
      expect((await app.check()).problems).toEqual([])
      await Promise.all(numbered('k', 10).map(key => app.get(Next, key).create({})))
      await other.transaction(tx => tx.get(Next, 'b').create({ email: 'b' }))
      for (const writer of [app, other, connect({ actors: [Next] })]) {
        await expect(writer.get(Next, 'c').create({ email: 'a' })).rejects.toThrow(UniqueViolation)
        const twice = writer.transaction(tx =>
          Promise.all(['x', 'y'].map(key => tx.get(Next, key).create({ email: 'new' }))),
        )
        await expect(twice).rejects.toThrow(UniqueViolation)
      }
      expect(await stateOf(app)).toBe('enforced')
    }),
  )

  test('[UQ9] members build a recorded index that their code lacks, so that clients do not scan', () =>
    deploy({ actors: [Plain], replicas }, async ({ members, connect, environment }) => {
      const client = connect({ actors: [Listed] })
      const scans = () => JSON.stringify(members.map(({ wiring }) => scanMetric(wiring.groups.all)))
      await client.get(Listed, 'a').create({ email: 'a' })
      await environment.sleep(5_000)
      for (const key of numbered('j', 5)) await client.get(Listed, key).create({ email: key })
      const before = scans()
      for (const key of numbered('k', 5)) await client.get(Listed, key).create({ email: key })
      expect(scans()).toBe(before)
    }))
})

test('[UQ10] a dropped constraint fails no write of a process that has obeyed it', () =>
  deploy({ actors: [Plain] }, async ({ members: [app, other], connect }) => {
    const first = connect({ actors: [Listed] })
    await first.get(Listed, 'a').create({ email: 'a' })
    for (const writer of [app, other])
      await expect(writer.get(Plain, 'b').create({ email: 'a' })).rejects.toMatchObject({ index: 'email' })
    await first.constraints.drop(Listed, 'email')
    await app.get(Plain, 'b').create({ email: 'a' })
    await other.transaction(tx => tx.get(Plain, 'c').create({ email: 'a' }))
  }))

test('[UQ9] timers, requested runs and migrate obey a constraint that the code lacks', () => {
  const Report = job({ type: 'reports', run: () => 'done' })
  const Timed = actor({
    type: 'users',
    state: () => ({ ...state(), added: 0 }),
    timers: { adopt: user => void Object.assign(user, { email: user.name }) },
    on: {
      plan(user, name: string, { timer, run, key }) {
        user.name = name
        timer('adopt', 1_000)
        run(Report, key)
      },
    },
  })
  return deploy({ actors: [Timed], runs: [Report] }, async ({ members: [app], connect, environment }) => {
    const first = connect({ actors: [Listed] })
    await first.get(Listed, 'a').create({ email: 'a' })
    expect((await connect({ actors: [Timed] }).migrate()).types).toMatchObject([{ rewritten: 1 }])
    const client = connect({ actors: [Timed] })
    await Promise.all([client.get(Timed, 'b').plan('a'), client.get(Timed, 'c').plan('c')])
    await environment.sleep(10_000)
    expect((await first.list(Listed, '')).map(({ state }) => state.email)).toEqual(['a', null, 'c'])
    expect(await app.handle(Report, 'c').result()).toBe('done')
    expect(await stateOf(app)).toBe('enforced')
  })
})

test.each([
  ['has renamed the field', { state: () => ({ mail: '' }) }],
  [
    'has made the field a counter',
    {
      state: () => ({ email: counter(0), mail: '' }),
      on: { create: (user: object, fields: object) => void Object.assign(user, fields) },
    },
  ],
  [
    'has a step for the field',
    { migrations: { 2: { from: ['email'], to: ['email'], run: (old: object) => old } } },
  ],
])('[UQ9] code that %s can write, and makes the constraint pending', (_, changes) => {
  const Required = define({ state: () => ({ email: '' }), index: { email: unique('email') } })
  return deploy({ actors: [Required] }, async ({ members: [app], connect }) => {
    await app.get(Required, 'a').create({ email: 'a' })
    const Next = define(changes)
    const next = connect({ actors: [Next] })
    const field = 'state' in changes ? 'mail' : 'email'
    for (const key of ['b', 'c']) await next.get(Next, key).create({ [field]: key })
    expect(await stateOf(app)).toBe('pending')
  })
})

test('[UQ8] a writer that only names the constraint can write after the switch to a list of fields, also during enforce', () =>
  deploy({ actors: [Listed] }, async ({ members: [app] }) => {
    await app.get(Listed, 'a').create({ email: 'a' })
    await writeByName(app, 'b', { email: 'b', name: '' })
    expect(await stateOf(app)).toBe('pending')
    const { constraints } = app.wiring
    const { readMarks } = constraints
    constraints.readMarks = async caller => {
      constraints.readMarks = readMarks
      await writeByName(app, 'b', { email: 'a', name: '' })
      return constraints.readMarks(caller)
    }
    await expect(app.constraints.enforce(Listed, 'email')).rejects.toThrow('has written during its check')
  }))

test.each([
  [false, 'enforced'],
  [true, 'pending'],
])(
  '[UQ12] if a row lacks the field is %s, another default leaves the constraint %s',
  (isLacking, expected) => {
    const withDay = (day: number) =>
      define({ state: () => ({ ...state(), day }), index: { daily: unique(['email', 'day'] as never) } })
    const [Monday, Tuesday] = [withDay(1), withDay(2)]
    return deploy({ actors: [Plain] }, async ({ members: [app], connect }) => {
      if (isLacking) await app.get(Plain, 'a').create({ email: 'a' })
      const monday = connect({ actors: [Monday] })
      await monday.constraints.enforce(Monday, 'daily' as never)
      await monday.get(Monday, 'b').create({ email: 'b' })
      expect(await stateOf(app)).toBe('enforced')
      await connect({ actors: [Tuesday] })
        .get(Tuesday, 'c')
        .create({ email: 'c' })
      expect(await stateOf(app)).toBe(expected)
    })
  },
)

test('[UQ9] the lists of fields beyond the limit are treated like functions', () => {
  const names = numbered('f', maxRecordedIndexes + 1)
  const Wide = define({ index: Object.fromEntries(names.map(name => [name, unique(name as never)])) })
  return deploy({ actors: [Plain] }, async ({ members: [app], connect }) => {
    await connect({ actors: [Wide] })
      .get(Wide, 'a')
      .create({})
    expect((await app.check()).problems).toMatchObject([{ name: names.at(-1) }])
  })
})

test('[UQ11] a missing function is reported, and steps retry until its constraint is dropped', () => {
  const Old = userWithoutIndex()
  let outside: Application
  const write = (key: string) => (tx: Pick<Application, 'get'>) => tx.get(Old, key).create({ email: key })
  const runs = [
    job({ type: 'job', maxAttempts: 2, run: () => write('job')(outside) }),
    saga({ type: 'change', steps: { add: { change: write('change') } } }),
    workflow({ type: 'transaction', run: ctx => ctx.transaction('add', write('transaction')) }),
  ] as ReturnType<typeof saga>[]
  const logs: string[] = []
  const logger = (_: string, message: string): void => void logs.push(message)
  return deploy({ actors: [Old], runs: runs, logger }, async ({ members: [app], connect, environment }) => {
    outside = app
    await connect({ actors: [User] })
      .get(User, 'a')
      .create({ email: 'a' })
    const remedy = expect.stringContaining('synod app drop-constraint users email')
    expect((await app.check()).problems).toMatchObject([
      { type: 'users', name: 'email', examples: [{ message: remedy }] },
    ])
    await app.wiring.reportConstraints()
    expect(logs).toContainEqual(remedy)
    await expect(write('b')(app)).rejects.toThrow(Refused)
    await app.transaction(tx => Promise.all(runs.map(run => tx.run(run, 'k'))))
    await environment.sleep(120_000)
    await app.constraints.drop(Old, 'email')
    await environment.sleep(120_000)
    expect(await app.count(Old)).toBe(1 + runs.length)
  })
})

test.each([
  ['a list of fields', unique('email')],
  ['a function', unique(({ email }: { email: string }) => email)],
  ['a function that omits the actor', unique(() => undefined)],
])('[UQ13] %s is enforced only once no actor needs a step', (_, email) => {
  const migrations = {
    2: { from: ['email'], to: ['email'], run: (old: { email: string }) => ({ email: old.email.trim() }) },
  }
  const Next = define({ index: { email }, migrations })
  return deploy({ actors: [Next] }, async ({ members: [app], connect }) => {
    await connect({ actors: [Plain] })
      .get(Plain, 'a')
      .create({ email: ' Bob' })
    await expect(app.constraints.enforce(Next, 'email')).rejects.toThrow(
      'a migration step has yet to convert',
    )
    expect((await app.migrate()).problems).toEqual([])
    expect(await stateOf(app)).toBe('enforced')
  })
})

test('[UQ1] actors that lack a field with a random default stop neither writes nor their own migration', () => {
  const Next = define({
    state: () => ({ ...state(), token: Math.random() }),
    index: { email: unique('token') },
  })
  return deploy({ actors: [Next] }, async ({ members: [app], connect }) => {
    const old = connect({ actors: [Plain] })
    await Promise.all(numbered('k', 150).map(key => old.get(Plain, key).create({})))
    await app.get(Next, 'a').create({ token: 1 } as never)
    await expect(app.get(Next, 'b').create({ token: 1 } as never)).rejects.toThrow(UniqueViolation)
    const commits = vi.spyOn(app.wiring.store, 'commitAlone')
    expect((await app.migrate()).problems).toEqual([])
    expect(commits.mock.calls.length).toBeLessThan(2 * 150)
    expect(await stateOf(app)).toBe('enforced')
  })
})

test('[UQ9] old code that declares other fields under the same name does not bind current writers', () => {
  const Next = define({ index: { email: unique(['name', 'email']) } })
  return deploy({ actors: [Next] }, async ({ members: [app], connect }) => {
    await app.get(Next, 'a').create({ name: 'one', email: 'ann' })
    await connect({ actors: [Listed] })
      .get(Listed, 'b')
      .create({ email: 'bob' })
    await app.get(Next, 'c').create({ name: 'two', email: 'ann' })
    expect(await stateOf(app)).toBe('pending')
  })
})
