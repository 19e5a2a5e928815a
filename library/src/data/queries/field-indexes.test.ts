import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, expect, expectTypeOf, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { recordMigrate, start } from '../calls/profiles.fixture.ts'
import { collection } from '../collections/model/collection.ts'
import { counter } from '../model/actors/counter.ts'
import { type Actor, actor, type ValueOf } from '../model/actors/definition.ts'
import { encode, hasNull } from '../model/indexes/encoding.ts'
import { identityOf, isSameIndex } from '../model/indexes/identity.ts'
import { type IsNull, isNull } from '../model/indexes/is-null.ts'
import { each, unique } from '../model/indexes/markers.ts'
import { range } from '../model/indexes/range.ts'
import { IndexDefinitions } from '../replica/index-definitions.ts'
import { ScanLog } from '../replica/scan-reports.ts'
import { deploy } from './deployments.fixture.ts'
import { define, keysOf, type LooseState, record } from './loose-types.fixture.ts'

afterEach(() => vi.restoreAllMocks())

const state = () => ({
  project: '',
  number: 0,
  labels: [] as string[],
  assignee: null as string | null,
  updatedAt: new Date(0),
  address: undefined as { city: string } | undefined,
})
const Issue = actor({
  type: 'issues',
  state,
  index: {
    assignee: 'assignee',
    recent: ['project', 'updatedAt'],
    latest: ['project', 'updatedAt'],
    city: 'address.city',
    label: each(['project', 'labels']),
    double: issue => 2 * issue.number,
  },
})
type State = ReturnType<typeof state>
const definitionsOf = (type: Actor) => {
  const definitions = new IndexDefinitions()
  definitions.define(type)
  return definitions.all.filter(({ name }) => name.startsWith('issues'))
}

test('[FI1] the compiler checks the fields, and infers the values', () => {
  expectTypeOf<ValueOf<typeof Issue, 'assignee'>>().toEqualTypeOf<string | IsNull>()
  expectTypeOf<ValueOf<typeof Issue, 'recent'>>().toEqualTypeOf<[string, Date]>()
  expectTypeOf<ValueOf<typeof Issue, 'city'>>().toEqualTypeOf<string | IsNull>()
  expectTypeOf<ValueOf<typeof Issue, 'label'>>().toEqualTypeOf<[string, string]>()
  expectTypeOf<ValueOf<typeof Issue, 'double'>>().toEqualTypeOf<number>()
  const marked = actor({
    type: 'a',
    state,
    index: { a: unique(['project', 'number']), b: unique(each('labels')) },
  })
  expectTypeOf<ValueOf<typeof marked, 'a'>>().toEqualTypeOf<[string, number]>()
  expectTypeOf<ValueOf<typeof marked, 'b'>>().toEqualTypeOf<string>()
  // @ts-expect-error There is no such field.
  actor({ type: 'a', state, index: { a: ['project', 'nmuber'] } })
  // @ts-expect-error There is no such field.
  actor({ type: 'a', state, index: { a: unique('nmuber') } })
  // @ts-expect-error An array needs `each`.
  actor({ type: 'a', state, index: { a: 'labels' } })
  for (const list of [[], [''], ['a..b'], ['a, b'], [1], '$date'])
    expect(() => define({ state, index: { a: list } })).toThrow('the index a needs 1 to 16 fields')
  const counted = define({ state: () => ({ views: counter() }), index: { views: 'views' } })
  expect(() => definitionsOf(counted)).toThrow('names the counter views')
})

test.each([1, 2, 3])('[FI1, FI2] queries agree with a model, on members and clients (seed %i)', seed => {
  const random = seededRandom(seed)
  const scans = vi.spyOn(ScanLog.prototype, 'report')
  return deploy({ actors: [Issue] }, async ({ members, connect }) => {
    const apps = [...members, connect({ actors: [Issue] })]
    const model = new Map<string, ReturnType<typeof state>>()
    const matching = (test: (one: State) => boolean) =>
      [...model.keys()].filter(key => test(model.get(key) as State)).sort()
    for (let step = 0; step < 60; step++) {
      const [app, key]: [Application, string] = [random.pick(apps), random.pick([...'abcdefgh'])]
      const fields = {
        project: random.pick(['p', 'q']),
        labels: random.pick([[], ['x'], ['x', 'y', 'x']]),
        assignee: random.pick([null, '', 'ann']),
        updatedAt: new Date(random.pick([1, 2, 3])),
        address: random.chance(0.5) ? undefined : { city: 'Oslo' },
      }
      await app.get(Issue, key).delete()
      model.delete(key)
      if (random.chance(0.8)) model.set(key, await app.get(Issue, key).create(fields))
      const reader: Application = random.pick(apps)
      expect(keysOf(await reader.find(Issue, 'assignee', isNull))).toEqual(
        matching(one => one.assignee === null),
      )
      expect(keysOf(await reader.find(Issue, 'assignee', range({ gt: isNull })))).toEqual([
        ...matching(one => one.assignee === ''),
        ...matching(one => one.assignee === 'ann'),
      ])
      expect(await reader.count(Issue, 'assignee', range({ lt: 'b' }))).toBe(
        matching(one => one.assignee !== null).length,
      )
      expect(keysOf(await reader.find(Issue, 'city', isNull))).toEqual(matching(one => !one.address))
      expect(keysOf(await reader.find(Issue, 'label', ['p', 'x']))).toEqual(
        matching(one => one.project === 'p' && one.labels.includes('x')),
      )
      expect(
        keysOf(
          await reader.find(
            Issue,
            random.pick(['recent', 'latest']) as 'recent',
            range({ prefix: ['q'], gte: new Date(2) }),
          ),
        ),
      ).toEqual([2, 3].flatMap(ms => matching(one => one.project === 'q' && +one.updatedAt === ms)))
    }
    expect(scans).not.toHaveBeenCalled()
  })
})

test('[FI2] hasNull finds a null among elements of every type', () => {
  const elements = [true, 10, -1e9, 0xaaan, -0x555n, 0n, new Date(0xaaaa), 'a', 'a\x01a', '']
  for (const one of elements)
    for (const other of elements) {
      expect(hasNull(`${encode([one, other])}a`)).toBe(false)
      expect(hasNull(encode([one, other, null]))).toBe(true)
      expect(hasNull(encode([one, null, other]))).toBe(true)
    }
})

test('[FI2] a null is exempt from unique, and a function still rejects it', () => {
  const User = define({
    state,
    index: { login: unique(['project', 'assignee']), own: (one: State) => one.project },
  })
  return play([User], async ({ apps: [app] }) => {
    const create = (key: string, assignee: string | null) => app.get(User, key).create({ assignee })
    await Promise.all([create('a', null), create('b', null), create('c', 'ann')])
    await expect(create('d', 'ann')).rejects.toMatchObject({ name: 'UniqueViolation' })
    await expect(app.find(User, 'own', null as never)).rejects.toThrow('not null')
  })
})

test('[FI3] a value without an encoding fails the write, and names the field', () => {
  const Loose = define({
    state: () => ({ a: null, b: undefined }),
    index: { a: 'a', deep: 'c.d', b: each(['a', 'b']) },
    on: { update: (one: object, fields: object) => void Object.assign(one, fields) },
  })
  return play([Loose], async ({ apps: [app] }) => {
    const set = (fields: LooseState) => app.get(Loose, 'x').update(fields)
    await expect(set({ a: {} })).rejects.toThrow(
      'the index a of issues fails for x: a is a value of type object',
    )
    await expect(set({ a: [1] })).rejects.toThrow('a is an array')
    await expect(set({ a: 'x'.repeat(901) })).rejects.toThrow('901 characters')
    await expect(set({ a: 1, b: 'x' })).rejects.toThrow('each needs an array in one of the fields a, b')
    await expect(set({ c: 1 })).rejects.toThrow('c is not an object, so it has no field d')
  })
})

test('[FI4] the identity is the list of fields, and the stored index is pure', () => {
  const renamed = define({
    state,
    version: 2,
    index: { other: unique(['project', 'updatedAt']) },
  })
  const identity = identityOf(Issue, 'recent').identity
  expect(isSameIndex(identity, identityOf(renamed, 'other').identity)).toBe(true)
  for (const index of [
    ['updatedAt', 'project'],
    each(['project', 'updatedAt']),
    (one: State) => [one.project, one.updatedAt],
  ])
    expect(
      isSameIndex(identity, identityOf(define({ state, index: { recent: index } }), 'recent').identity),
    ).toBe(false)
  expect(definitionsOf(Issue).map(({ name, pure }) => [name, pure])).toEqual([
    ['issues(assignee)', true],
    ['issues(project, updatedAt)', true],
    ['issues(address.city)', true],
    ['issues[](project, labels)', true],
    ['issues/double', false],
    ['issues()', true],
  ])
})

test('[FI4] a changed default rebuilds an index only if a row lacks the field', () => {
  const [before, after] = [1, 2].map(
    rank => definitionsOf(define({ state: () => ({ a: 0, rank }), index: { i: ['a', 'rank'] } }))[0],
  )
  const lacking = (field: string) => (name: string) => Number(name === field)
  expect(after?.fingerprint).not.toBe(before?.fingerprint)
  expect(after?.accepts?.(before?.fingerprint as string, lacking('0'))).toBe(true)
  expect(after?.accepts?.(before?.fingerprint as string, lacking('1'))).toBe(false)
})

test('[FI4] a member serves a client with another name or default, unless an entry depends on that default', () => {
  const Old = define({ state: () => ({ a: 0 }) })
  const withRank = (rank: number, name: string) =>
    define({ state: () => ({ a: 0, rank }), index: { [name]: 'rank' } })
  const [Member, Client] = [withRank(1, 'rank'), withRank(2, 'byRank')]
  const scans = vi.spyOn(ScanLog.prototype, 'report')
  return deploy({ actors: [Member] }, async ({ members: [member], connect }) => {
    const [old, client]: [Application, Application] = [
      connect({ actors: [Old] }),
      connect({ actors: [Client] }),
    ]
    await client.get(Client, 'new').create()
    expect(keysOf(await client.find(Client, 'byRank', 2))).toEqual(['new'])
    expect(scans).not.toHaveBeenCalled()
    await old.get(Old, 'old').create()
    expect(keysOf(await client.find(Client, 'byRank', 2))).toEqual(['new', 'old'])
    expect(scans).toHaveBeenCalled()
    expect(keysOf(await member.find(Member, 'rank', 1 as never))).toEqual(['old'])
  })
})

test('[FI3] a row that lacks a field with a varying default is unknown', () => {
  const Old = define({ state: () => ({ a: 0 }) })
  const dated = () => define({ state: () => ({ a: 0, at: new Date() }), index: { at: 'at' } })
  const New = dated()
  expect(definitionsOf(dated())[0]?.fingerprint).toBe(definitionsOf(New)[0]?.fingerprint)
  return play(
    [Old],
    async ({ apps }) => {
      const [old, current] = apps
      await old.get(Old, 'old').create()
      await current.get(New, 'new').create()
      const found = await current.find(New, 'at', range({}), { allowIncomplete: true })
      expect(keysOf(found)).toEqual(['new'])
      expect(found.unreadable).toEqual([
        { key: 'old', reason: expect.stringContaining('lacks the field at') },
      ])
    },
    [New],
  )
})

test('[FI5] an index on a field that a step writes, or on a collection, uses the migrated state', () => {
  const Old = define({ state: () => ({ credit: 0, name: '', log: [] }) })
  const shared = {
    state: () => ({ cents: 0, name: '', log: collection() }),
    index: { cents: 'cents', name: 'name', log: 'log' },
  }
  const run = ({ credit }: { credit: number }) => ({ cents: 100 * credit })
  const Stepped = define({ ...shared, migrations: { 2: { from: ['credit'], to: ['cents'], run } } })
  expect(definitionsOf(Stepped).map(({ pure }) => pure)).toEqual([false, true, false, true])
  return play(
    [Old],
    async ({ apps: [old, current] }) => {
      await old.get(Old, 'a').create({ credit: 2, name: 'ann', log: [1, 2, 3] })
      for (const [index, value] of [
        ['cents', 200],
        ['name', 'ann'],
        ['log', 3],
      ] as const) {
        expect(keysOf(await current.find(Stepped, index, value))).toEqual(['a'])
        expect(await current.count(Stepped, index, value)).toBe(1)
      }
    },
    [Stepped],
  )
})

test.each([
  ['the same default', 1, 1],
  ['another default', 2, 2],
])(
  '[FI6] a count conflicts with a write to a row that lacks the field only if the writer has %s',
  (_, rank, attempts) => {
    const Old = define({ state: () => ({ a: 0 }) })
    const withRank = (rank: number) => define({ state: () => ({ a: 0, rank }), index: { rank: 'rank' } })
    const [Reader, Writer] = [withRank(1), withRank(rank)]
    return deploy({ actors: [Reader] }, async ({ members, connect }) => {
      const [reader, old, writer]: [Application, Application, Application] = [
        members[0],
        connect({ actors: [Old] }),
        connect({ actors: [Writer] }),
      ]
      await old.get(Old, 'old').create()
      await reader.count(Reader, 'rank', 1)
      const counts: number[] = []
      const counted = Promise.withResolvers<void>()
      const written = counted.promise.then(() => writer.get(Writer, 'old').update({ a: 1 }))
      await reader.transaction(async tx => {
        counts.push(await tx.count(Reader, 'rank', 1))
        counted.resolve()
        await written
        await tx.get(Reader, 'total').create({ rank: 9 })
      })
      expect(counts).toEqual([1, 0].slice(0, attempts))
    })
  },
)

const users = { type: 'issues', index: { email: unique('email'), credit: 'credit' } }
const V1 = define({ ...users, state: () => ({ email: '', credit: 0 }) })
const step = {
  from: ['credit'],
  to: ['credit'],
  run: ({ credit }: { credit: number }) => ({ credit: 100 * credit }),
}

test.each(['member', 'client'])(
  '[FI7] the old code of a %s fails only where a newer row can matter',
  async kind => {
    const V2 = define({ ...users, state: V1.definition.state, migrations: { 2: step } })
    const check = async (old: Application, current: Application): Promise<void> => {
      if (kind === 'member') await record(old)
      await record(current)
      await old.get(V1, 'a/1').create({ email: 'ann', credit: 1 })
      await current.get(V2, 'b/1').create({ email: 'bob', credit: 200 })
      await old.get(V1, 'a/2').create({ email: 'cy' })
      expect(keysOf(await old.find(V1, 'email', 'ann'))).toEqual(['a/1'])
      expect(await old.count(V1, 'email', range({}))).toBe(3)
      expect(
        await old.transaction(async tx => [
          keysOf(await tx.find(V1, 'email', 'cy')),
          await tx.take(V1, 'email', 'x'),
        ]),
      ).toEqual([['a/2'], undefined])
      await expect(old.find(V1, 'email', 'bob')).rejects.toMatchObject({ unreadable: [{ key: 'b/1' }] })
      await expect(old.get(V1, 'a/3').create({ email: 'bob' })).rejects.toMatchObject({ name: 'NewerState' })
      const cause = 'some issues have version 2, whose migration may change credit'
      await expect(old.find(V1, 'credit', 2)).rejects.toThrow(cause)
      await expect(old.count(V1, 'credit', 2)).rejects.toThrow(cause)
      await expect(old.transaction(tx => tx.take(V1, 'credit', 2))).rejects.toThrow(cause)
      await current.get(V2, 'b/1').delete()
      expect(keysOf(await old.find(V1, 'credit', 1))).toEqual(['a/1'])
    }
    if (kind === 'member') await play([V1], ({ apps }) => check(apps[0], apps[1]), [V2])
    else
      await deploy({ actors: [V2] }, ({ members, connect }) => check(connect({ actors: [V1] }), members[0]))
  },
)

test.each([
  ['has had migrate', { version: 2 }, true],
  ['is not recorded', { migrations: { 2: { from: ['phone'], to: [] } } }, false],
])('[FI7] old code trusts no field if the newer version %s', async (_, options, isMember) => {
  const V2 = define({ ...users, index: {}, state: V1.definition.state, ...options })
  const Old = define({ ...users, index: { email: 'email' }, state: V1.definition.state })
  const check = async (old: Application, current: Application): Promise<void> => {
    await record(old, current)
    if (isMember) await recordMigrate(current, V2)
    await current.get(V2, 'b').create({ email: 'bob' })
    await expect(old.find(Old, 'email', 'ann')).rejects.toThrow('may omit actors')
  }
  if (isMember) await play([Old], ({ apps }) => check(apps[0], apps[1]), [V2])
  else await deploy({ actors: [Old] }, ({ members, connect }) => check(members[0], connect({ actors: [V2] })))
})

test('[FI7] old code notices that a release has returned with another step', () =>
  deploy({ actors: [] }, async ({ members }) => {
    const [old, current]: [Application, Application] = [members[0], members[1]]
    const release = (migrations?: object) =>
      define({ ...users, index: { credit: 'credit' }, state: V1.definition.state, migrations })
    const Old = await start(old, release())
    const Failed = await start(current, release({ 2: { from: ['phone'], to: [] } }))
    await current.get(Failed, 'a').create({ credit: 1 })
    expect(await old.count(Old, 'credit', 2)).toBe(0)
    await current.get(Failed, 'a').delete()
    const Corrected = await start(current, release({ 2: step }))
    await old.get(Old, 'b').create({ credit: 2 })
    await current.get(Corrected, 'b').update({ email: 'bob' })
    await expect(old.count(Old, 'credit', 2)).rejects.toThrow('may change credit')
  }))
