/** The checks of rows and of starts, in a simulated cluster. release-world.test.ts tries their orderings. */
import { describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import type { Application } from '../../application/application.ts'
import {
  collection,
  counter,
  feed,
  IncompatibleDefinition,
  IncompleteResult,
  Invalid,
  range,
  unique,
} from '../../index.ts'
import { storedRow } from '../migration/releases.fixture.ts'
import { RowCheck } from '../model/actors/row-check.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { define, keysOf, type LooseActor, type LooseState } from '../queries/loose-types.fixture.ts'
import { start, startUnscanned } from './profiles.fixture.ts'

const release = (state: LooseState | (() => LooseState), more = {}): LooseActor =>
  define({ state: typeof state === 'function' ? state : () => state, ...more })
const withSchema = (state: LooseState, schema: object, more = {}) =>
  release(state, { schema: { state: schema }, ...more })

/** Stores `a` with the first release. Resolves to the refusal of the last one, or to what it reads. */
async function outcomeOf(stored: LooseState, first: LooseActor, ...later: LooseActor[]): Promise<unknown> {
  let outcome: unknown
  await deploy({ actors: [] }, async ({ members: [app] }) => {
    await app.get(await start(app, first), 'a').create(stored)
    for (const type of later.slice(0, -1)) await start(app, type)
    const last = later.at(-1) ?? first
    const { problems } = await app.check({ actors: [last] })
    outcome = await start(app, last).then(
      () => app.get(last, 'a').get(),
      (error: Error) => error.message,
    )
    const refusals = problems.filter(({ kind }) => kind !== 'state')
    expect(refusals.length > 0, 'check agrees with the start').toBe(typeof outcome === 'string')
  })
  return outcome
}

describe('[SC5] types', () => {
  const fields = { total: 0, at: new Date(0), tags: [], box: { size: 0 }, note: null, nick: undefined }

  test.each<[LooseState, string]>([
    [{ total: '20' }, 'total is a string, but its default is a number'],
    [{ total: 20n }, 'total is a bigint'],
    [{ at: '2030-01-01' }, 'at is a string, but its default is a Date'],
    [{ tags: {} }, 'tags is an object, but its default is an array'],
    [{ box: [] }, 'box is an array'],
    [{ box: { size: true } }, 'box.size is a boolean'],
  ])('a write of %o is invalid', (values, message) =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      const type = await start(app, release(fields))
      for (const write of [
        () => app.get(type, 'a').create(values),
        () => app.transaction(tx => tx.get(type, 'a').create(values)),
      ])
        await expect(write()).rejects.toSatisfy(
          error => error instanceof Invalid && error.message.includes(message),
        )
      expect(await app.count(type)).toBe(0)
    }),
  )

  const shape = z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('dot'), size: z.number() }),
    z.object({ kind: z.literal('label'), size: z.string() }),
  ])
  test.each<[string, LooseActor, LooseState]>([
    ['null in any field', release(fields), { total: null, box: { size: null } }],
    ['any value in a field without a type', release(fields), { note: [1], nick: 5, tags: [1, 'a'] }],
    [
      'another variant of a union',
      release({ pay: { kind: 'card', last: '' } }),
      { pay: { kind: 'cash', change: 5 } },
    ],
    ['other keys of a map', release({ stock: { nails: 0, constructor: 0 } }), { stock: { screws: 'many' } }],
    [
      'a union that the schema declares',
      withSchema({ id: 0 }, z.object({ id: z.union([z.number(), z.string()]) })),
      { id: 'a' },
    ],
    [
      'a field that the schema leaves open',
      withSchema({ id: 0 }, z.object({ id: z.unknown() })),
      { id: 'a' },
    ],
    [
      'a discriminated union',
      withSchema({ shape: { kind: 'dot', size: 0 } }, z.object({ shape })),
      { shape: { kind: 'label', size: 'big' } },
    ],
    [
      'one that is the whole state',
      withSchema({ kind: 'dot', size: 0 }, shape),
      { kind: 'label', size: 'big' },
    ],
    [
      'a map that is the whole state',
      withSchema({ id: 0 }, z.record(z.string(), z.number().or(z.string()))),
      { id: 'a' },
    ],
  ])('it accepts %s', async (_, type, values) => {
    const next = define({ ...type.definition, on: undefined, removed: ['other'] })
    expect(await outcomeOf(values, type, next)).toMatchObject(values)
  })

  test('a field that the schema ignores keeps the type of its default', () =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      const type = await start(app, withSchema({ name: '', total: 0 }, z.looseObject({ name: z.string() })))
      await expect(app.get(type, 'a').create({ total: '20' })).rejects.toThrow(Invalid)
      const Nested = await start(
        app,
        withSchema(
          { cart: { owner: '', total: 0 } },
          z.object({ cart: z.object({ owner: z.string().min(1) }) }),
        ),
      )
      await expect(app.get(Nested, 'a').create({ cart: { owner: 'Ann', total: '20' } })).rejects.toThrow(
        'cart.total is a string',
      )
      const Coerced = await start(
        app,
        withSchema({ size: 0 }, z.object({ size: z.coerce.number() }), { index: { size: 'size' } }),
      )
      await app.get(Coerced, 'a').create({ size: '20' })
    }))

  /** Its issues have the form of Valibot's. */
  const labelled = (issue: object) => ({
    '~standard': {
      validate: (state: LooseState) =>
        state.value === null
          ? { value: state }
          : { issues: [{ message: 'no', path: [{ key: 'value' }], ...issue }] },
    },
  })
  const valued = (value: z.ZodType, initial: unknown = null) =>
    withSchema({ value: initial }, z.object({ value: value.nullable() }))
  test.each<[string, unknown, LooseActor, boolean]>([
    ['a length', 'long', valued(z.string().max(2)), true],
    ['a format', 'ann', valued(z.email()), true],
    ['a refinement', 3, valued(z.number().refine(n => n < 3)), true],
    ['a former member of an enum', 'old', valued(z.enum(['new']), 'new'), true],
    ['a bound of an element', [5], valued(z.array(z.number().max(2)), []), true],
    ['an unknown key', { a: 1 }, valued(z.strictObject({})), true],
    ['a validation of Valibot', 'long', withSchema({ value: null }, labelled({ kind: 'validation' })), true],
    ['a type of Valibot', '20', withSchema({ value: null }, labelled({ kind: 'schema' })), false],
    ['an issue without a label', '20', withSchema({ value: null }, labelled({})), false],
    ['a fraction', 1.5, valued(z.int()), true],
    [
      'the type of another variant',
      { kind: 'label', size: 1 },
      valued(shape, { kind: 'dot', size: 0 }),
      false,
    ],
    [
      'a custom type',
      '20',
      valued(
        z.custom(value => typeof value === 'number'),
        0,
      ),
      false,
    ],
    ['a type', '20', valued(z.number()), false],
    ['the type of an element', ['20'], valued(z.array(z.number()), []), false],
    ['the elements of a union', ['20'], valued(z.array(z.number()).or(z.array(z.boolean())), []), false],
    ['a missing nested field', {}, valued(z.object({ zip: z.string() }), { zip: '' }), false],
  ])('only a type error of the schema makes a row unreadable: %s', async (_, value, next, isReadable) => {
    const outcome = await outcomeOf({ value }, release({ value: undefined }), next)
    expect(outcome).toEqual(
      isReadable
        ? { value }
        : expect.stringMatching(/issues "a" cannot be read: value.* does not match schema.state/),
    )
  })

  test('a timer cannot replace a value that exceeds a limit with one of another type', () =>
    deploy({ actors: [] }, async ({ members: [app], environment }) => {
      const timed = (value: z.ZodType) =>
        withSchema({ value: 0 }, z.object({ value }), {
          on: {
            create(state: LooseState, _: unknown, { timer }: { timer(name: string, ms: number): void }) {
              state.value = 5
              timer('text', 1_000)
            },
          },
          timers: { text: (state: LooseState) => void Object.assign(state, { value: 'five' }) },
        })
      await app.get(await start(app, timed(z.number())), 'a').create({})
      const type = await start(app, timed(z.number().max(2)))
      await environment.sleep(2_000)
      await expect(app.get(type, 'a').create({})).rejects.toThrow(Invalid)
      expect((await storedRow(app, 'a', 'issues'))?.state).toEqual({ value: 5 })
    }))
})

describe.each([undefined, 3])('with replicas: %s', replicas => {
  const index = { total: 'total', computed: (state: LooseState) => state.total }
  const nullable = (total: z.ZodType) =>
    withSchema({ total: null }, z.object({ total: total.nullable() }), { index })

  test.each<[string, LooseActor, LooseActor, LooseState]>([
    ['another type', release({ total: 0 }, { index }), release({ total: '' }), { total: '20' }],
    ['another type in a schema', nullable(z.number()), nullable(z.string()), { total: '20' }],
    ['text for a date', nullable(z.date()), nullable(z.string()), { total: '20' }],
    ['another name', release({ total: 0 }, { index }), release({ sum: 0 }), { sum: 20 }],
  ])(
    '[SC5, SC15, FI3] code that keeps running, or returns, rejects each read of a row with %s',
    (_, Old, New, values) =>
      deploy({ actors: [], replicas }, async ({ members, connect }) => {
        for (const member of members) await start(member, Old)
        const client = connect({ actors: [] })
        await start(client, Old)
        const writer = connect({ actors: [] })
        await writer.get(await start(writer, New), 'a').create(values)
        const verify = async (app: Application, type: LooseActor): Promise<void> => {
          await expect(app.get(type, 'a').get()).rejects.toThrow(IncompatibleDefinition)
          await expect(app.get(type, 'a').update({ total: 5 })).rejects.toThrow(IncompatibleDefinition)
          await expect(app.read(type, 'a')).rejects.toThrow(IncompatibleDefinition)
          await expect(app.transaction(tx => tx.get(type, 'a').get())).rejects.toThrow(IncompatibleDefinition)
          await expect(app.query(db => db.read(type, 'a'))).rejects.toThrow(IncompatibleDefinition)
          await expect(app.list(type, '')).rejects.toThrow(IncompleteResult)
          for (const name of Object.keys(index)) {
            await expect(app.find(type, name, 20)).rejects.toThrow(IncompleteResult)
            await expect(app.count(type, name, range({ gte: 1 }))).rejects.toThrow('the count is unknown')
          }
          await expect(
            app.aggregate(type, 'total', range({ gte: 1 }), { of: ['total'] } as never),
          ).rejects.toThrow('cannot be read')
        }
        for (const app of [members[0], client]) await verify(app, Old)
        const Again = define({ ...Old.definition, on: undefined })
        for (const member of members) await start(member, Again)
        await verify(members[0], Again)
      }),
  )
})

test('[SC14, FI3] a row with the old name blocks a constraint on the new one, until a release declares both', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const index = { email: unique('email') }
    await app.get(await start(app, release({ mail: null })), 'a').create({ mail: 'a@b.c' })
    const Renamed = await startUnscanned(app, release({ email: null }, { index }))
    await expect(app.get(Renamed, 'b').create({ email: 'a@b.c' })).rejects.toThrow('cannot be checked')
    const Both = await start(app, release({ email: null, mail: null }, { index }))
    await app.get(Both, 'b').create({ email: 'a@b.c' })
    expect(keysOf(await app.find(Both, 'email', 'a@b.c'))).toEqual(['b'])
  }))

test('[SC15] a listed pair causes no write, survives other writers, and ends with the recorded one', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const Old = await start(app, release({ name: '', phone: undefined }, { index: { phone: 'phone' } }))
    const [partial, writer] = [connect({ actors: [] }), connect({ actors: [] })]
    const Partial = await start(partial, release({ name: '' }))
    const New = await start(writer, release({ name: '', mobile: undefined }))
    await writer.get(New, 'a').create({ mobile: '1' })
    await writer.get(New, 'b').create({})
    await partial.get(Partial, 'a').update({ name: 'Ann' })
    await expect(app.read(Old, 'a')).rejects.toThrow('it has mobile instead of phone')
    expect(await app.get(Old, 'b').get()).toEqual({ name: '' })
    await start(app, release({ name: '', phone: undefined }, { removed: ['mobile'] }))
    const Later = await start(app, define({ ...Old.definition, on: undefined }))
    expect([
      await app.get(Later, 'a').update({ name: 'Ann' }),
      await app.count(Later, 'phone', '1'),
    ]).toMatchObject([{ name: 'Ann' }, 0])
    expect(await storedRow(app, 'a', 'issues')).toHaveProperty('pairs')
    await app.get(Later, 'a').update({ name: 'Bob' })
    expect(await storedRow(app, 'a', 'issues')).toEqual({ state: { name: 'Bob', mobile: '1' } })
  }))

describe('[SC16] a new definition', () => {
  const fields = { name: '', due: 0, box: { size: 0 }, note: null, tags: [], nick: undefined }
  const changed = (more: object, ...omitted: string[]): LooseState =>
    Object.fromEntries(Object.entries({ ...fields, ...more }).filter(([name]) => !omitted.includes(name)))
  const step = (from: string[], to: string[], run: object = Object) => ({
    migrations: { 2: { from, to, run } },
  })

  test.each<[string, LooseActor]>([
    [
      "it has name instead of title, which looks like a rename. If the two are unrelated, add removed: ['name']. To rename it, add " +
        "migrations: { 2: { from: ['name'], to: ['title'], run: old => ({ title: old.name }) } }",
      release(changed({ title: '' }, 'name')),
    ],
    [
      'issues "a" cannot be read: due is a number, but its default is a Date',
      release(changed({ due: new Date(0) })),
    ],
    ['box.size is a number, but its default is a bigint', release(changed({ box: { size: 0n } }))],
    ['box.width is new, and this actor lacks it', release(changed({ box: { size: 0, width: null } }))],
    [
      'box.width is new',
      withSchema(
        changed({ box: { size: 0, width: 1 } }),
        z.object({ box: z.object({ width: z.number().default(1) }) }),
      ),
    ],
    ['note is null, but its default no longer is', release(changed({ note: 0 }))],
    ['it lacks id, whose default varies', release(() => changed({ id: Math.random() }))],
    ['due is defined as a counter', release(() => changed({ due: counter(0) }))],
    [
      'due is a string, but its default is a number',
      release(
        fields,
        step(['due'], ['due'], () => ({ due: '' })),
      ),
    ],
    ['needs a step for version 2', release(fields, { version: 2 })],
    ['due is both in the state and in removed', release(fields, { removed: ['due'] })],
    [
      'a step has due only in from',
      release(
        changed({ isGold: false }),
        step(['due'], ['isGold'], () => ({ isGold: true })),
      ),
    ],
    [
      'a step names the counter visits',
      release(() => changed({ visits: counter(0) }), { migrations: { 2: { from: ['visits'], to: [] } } }),
    ],
    ['the index by names nmae, which neither', release(fields, { index: { by: 'nmae' } })],
    [
      'the index text names box.sise, which neither',
      release(fields, { search: { text: { 'box.sise': 1 } } }),
    ],
    [
      'the index text names rom, which neither',
      release(fields, { search: { text: { fields: { name: 1 }, filters: ['rom'] } } }),
    ],
    ['the unique index by names emial', release(fields, { index: { by: unique('emial') } })],
  ])('[SC10, SC12, MG15] is refused: %s', async (refusal, next) => {
    expect(await outcomeOf({}, release(fields), next)).toContain(refusal)
  })

  const typo = release(changed({ titel: '', level: null }))
  test.each<[string, LooseActor[], LooseState]>([
    [
      'adds fields',
      [release(() => changed({ age: 1, visits: counter(2), log: collection() }))],
      { age: 1, visits: 2, log: 0 },
    ],
    ['omits a field', [release(changed({}, 'name'))], { due: 0 }],
    [
      'replaces a removed field',
      [release(changed({ title: 'x' }, 'name'), { removed: ['name'] })],
      { title: 'x' },
    ],
    [
      'omits and adds in two releases',
      [release(changed({}, 'name')), release(changed({ title: 'x' }, 'name'))],
      { title: 'x' },
    ],
    ['renames a field that no row has', [typo, release(changed({ title: 'x' }))], { title: 'x' }],
    ['retypes such fields', [typo, release(changed({ titel: 1, level: 2 }))], { titel: 1, level: 2 }],
    [
      'retypes one in a schema',
      [typo, withSchema(changed({ titel: null }), z.object({ titel: z.date().nullable() }))],
      { titel: null },
    ],
    [
      'renames an optional field that no row has',
      [release(changed({ alias: undefined }, 'nick'))],
      { name: '' },
    ],
    ['makes a field nullable', [release(changed({ name: null }))], { name: '' }],
    [
      'adds an optional nested field',
      [release(changed({ box: { size: 0, width: undefined } }))],
      { box: { size: 0 } },
    ],
    ['turns an array into a collection', [release(() => changed({ tags: collection() }))], { tags: 0 }],
    [
      'allows null in a schema',
      [withSchema(changed({ note: 0 }), z.object({ note: z.number().nullable() }))],
      { note: null },
    ],
    [
      'indexes optional and nested fields',
      [release(fields, { index: { by: ['nick', 'note.city', 'box.size'] } })],
      { due: 0 },
    ],
  ])('starts if it %s', async (_, releases, state) => {
    expect(await outcomeOf({}, release(fields), ...releases)).toMatchObject(state)
  })

  test.each<[string, () => LooseState, LooseState, () => LooseState]>([
    ['log is stored as a collection', () => ({ log: collection() }), { log: [1] }, () => ({ log: [] })],
    [
      'log is stored as a collection',
      () => ({ log: collection() }),
      { log: [1] },
      () => ({ log: counter(0) }),
    ],
    [
      'log is stored as a collection',
      () => ({ log: collection() }),
      { log: [1] },
      () => ({ log: undefined }),
    ],
    [
      'it has log instead of events',
      () => ({ log: collection() }),
      { log: [1] },
      () => ({ events: collection() }),
    ],
    [
      'it has hits instead of views',
      () => ({ hits: counter(0) }),
      { hits: 1 },
      () => ({ views: counter(0) }),
    ],
    ['hits is stored as a counter', () => ({ hits: counter(0) }), { hits: 1 }, () => ({ hits: 0 })],
  ])('is refused for a counter or a collection: %s', async (refusal, first, stored, next) => {
    expect(await outcomeOf(stored, release(first), release(next))).toContain(refusal)
  })

  test('is not new because its defaults, or those of its schema, come from the clock', () =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      const on = (day: string, limit: number) =>
        withSchema({ day, visits: { [day]: 0 } }, z.object({ day: z.string().max(limit).default(day) }))
      await app.get(await start(app, on('2030-01-01', 20)), 'a').create({})
      const visit = vi.spyOn(RowCheck.prototype, 'visit')
      await start(app, on('2030-01-02', 21))
      expect(visit).not.toHaveBeenCalled()
      visit.mockRestore()
    }))

  test('[MG16] starts with a warning if its scan runs out of time, and check then finds the row', () => {
    const warnings: string[] = []
    const logger = (level: string, message: string) => void (level === 'warn' && warnings.push(message))
    return deploy({ actors: [] }, async ({ members: [app], connect, environment }) => {
      await app.get(await start(app, release({ total: '' })), 'a').create({})
      const client = connect({ actors: [], logger })
      const { readPoints } = client.wiring.listPorts
      const targets = readPoints.targets.bind(readPoints)
      vi.spyOn(readPoints, 'targets').mockImplementationOnce(async (...all) => {
        const found = await targets(...all)
        await environment.sleep(4_500)
        return found
      })
      const type = await start(client, release({ total: 0 }))
      expect(warnings).toEqual([expect.stringMatching(/check only 0 of its actors.*synod app check/)])
      await expect(client.read(type, 'a')).rejects.toThrow(IncompatibleDefinition)
      expect((await client.check()).problems).toMatchObject([
        { kind: 'fieldType', name: 'total', examples: [{ keys: ['a'] }] },
      ])
    })
  })

  test('[MG16] gets a note if it hides stored values beside the default of a new field', () =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      await app.get(await start(app, release({ id: 0, name: '' })), 'a').create({})
      await start(app, release({ id: 0 }))
      expect(await app.check({ actors: [release({ id: 0, title: '' })] })).toMatchObject({
        problems: [],
        notes: [
          { kind: 'undeclared', examples: [{ message: expect.stringContaining('some actors hold name') }] },
        ],
      })
    }))
})

describe('[SC10] an edited step', () => {
  const stepped = (run: (old: { total: number }) => object, from = ['total']) =>
    release({ total: 0, tax: 0 }, { migrations: { 2: { from, to: from, run } } })
  const tenfold = () => stepped(old => ({ total: old.total * 10 }))
  const edits: [string, () => LooseActor][] = [
    ['returns another result', () => stepped(old => ({ total: old.total * 100 }))],
    ['names tax', () => stepped(old => ({ total: old.total * 10, tax: 0 }), ['total', 'tax'])],
  ]
  async function prepare(app: Application): Promise<LooseActor> {
    const first = await start(app, release({ total: 0, tax: 0 }))
    for (const key of ['a', 'b']) await app.get(first, key).create({ total: 1 })
    return start(app, tenfold())
  }

  test.each(edits)('that %s starts until a row has its version', (refusal, edited) =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      await app.get(await prepare(app), 'a').update({ tax: 1 })
      await expect(start(app, edited())).rejects.toThrow(new RegExp(`${refusal}.* step for version 3`))
      expect((await app.check({ actors: [edited()] })).problems).toMatchObject([{ kind: 'step' }])
      await app.get(await start(app, tenfold()), 'a').delete()
      await start(app, edited())
    }),
  )

  test.each(edits)('that %s is refused while another member runs the earlier one', (refusal, edited) =>
    deploy({ actors: [] }, async ({ members: [app, other] }) => {
      await prepare(other)
      await expect(start(app, edited())).rejects.toThrow(refusal)
    }),
  )

  test('starts if only its text differs, or if its results are random', () =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      await app.get(await prepare(app), 'a').update({ tax: 1 })
      await start(
        app,
        stepped(({ total: n }) => ({ total: 10 * n })),
      )
      await start(
        app,
        stepped(() => ({ total: Math.random() })),
      )
    }))
})

const scaled = (factor: string) =>
  release(
    { total: 0 },
    {
      migrations: {
        2: {
          from: ['total'],
          to: ['total'],
          run: new Function('old', `return { total: old.total * ${factor} }`),
        },
      },
    },
  )

test('[SC10] a step cannot be edited once a feed has delivered its results', () => {
  return deploy({ actors: [] }, async ({ members: [app] }) => {
    await app.get(await start(app, release({ total: 0 })), 'a').create({ total: 5 })
    const type = scaled('10')
    await app.wiring.reload([type], [feed({ name: 'totals', of: type, run: () => undefined })])
    await app.wiring.checkInitialStates(() => undefined)
    await app.wiring.feeds.declared
    await expect(start(app, scaled('100'))).rejects.toThrow('already in use')
  })
})

test('[SC10, SC14] the step of a client binds the members, and its fields are still new to them', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const step = (from: string, to: string) => ({
      migrations: { 2: { from: [from], to: [to], run: (old: LooseState) => ({ [to]: old[from] }) } },
    })
    const first = await start(app, release({ credit: 0, name: '' }))
    for (const key of ['a', 'b']) await app.get(first, key).create({ credit: 5 })
    const client = connect({ actors: [] })
    await client
      .get(await start(client, release({ cents: 0, name: '' }, step('credit', 'cents'))), 'a')
      .update({ cents: 6 })
    await expect(start(app, release({ cents: 0, name: '' }))).rejects.toThrow(
      'it has credit instead of cents',
    )
    await expect(start(app, release({ credit: 0, name: '' }, step('name', 'name')))).rejects.toThrow(
      'now names name',
    )
  }))

test('[SC14] a step never replaces the only value of a row, but can merge both names', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const [Old, New] = [() => release({ credit: 0 }), (more = {}) => release({ balance: 0 }, more)]
    await start(app, Old())
    await app.get(await start(app, New()), 'new').create({ balance: 500 })
    await app.get(await start(app, Old()), 'old').create({ credit: 7 })
    const step = (from: string[]) => ({
      migrations: {
        2: { from, to: ['balance'], run: (old: LooseState) => ({ balance: old.balance || old.credit }) },
      },
    })
    for (const more of [{}, { removed: ['credit'] }])
      await expect(start(app, New({ ...step(['credit']), ...more }))).rejects.toThrow(
        "merge them, with from: ['credit', 'balance']",
      )
    const listed = await app.list(await start(app, New(step(['credit', 'balance']))), '')
    expect(listed.map(({ state }) => state.balance)).toEqual([500, 7])
  }))

test('[SC14] a step replaces a field that older code declares beside its optional input', async () => {
  const state = { tags: undefined, size: 5 }
  const migrations = {
    2: {
      from: ['tags'],
      to: ['tags', 'size'],
      run: ({ tags }: { tags?: [] }) => ({ tags, size: tags?.length ?? 0 }),
    },
  }
  expect(await outcomeOf({}, release(state), release(state, { migrations }))).toEqual({ size: 0 })
})

describe('[SC14] a step does not replace a result that other code has stored', () => {
  const run = ({ credit }: { credit: number }) => ({ balance: credit })
  const rename = { from: ['credit'], to: ['balance'], defaults: { credit: 0 }, run }
  const empty = { from: [], to: [] }

  test('if only a client has had the version of the row', () =>
    deploy({ actors: [] }, async ({ members: [app], connect }) => {
      await start(app, release({ credit: 0 }))
      const client = connect({ actors: [] })
      const type = await start(client, release({ balance: 0 }, { migrations: { 2: empty } }))
      await client.get(type, 'a').create({ balance: 500 })
      const next = release({ balance: 0 }, { migrations: { 2: empty, 3: rename } })
      await expect(start(app, next)).rejects.toThrow('balance instead of credit')
    }))

  test('if a later member has declared both fields', () =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      await start(app, release({ credit: 0 }))
      await app.get(await start(app, release({ balance: 0 })), 'a').create({ balance: 500 })
      await start(app, release({ credit: 0, balance: 0 }))
      const next = release({ balance: 0 }, { migrations: { 2: rename } })
      await expect(start(app, next)).rejects.toThrow('balance instead of credit')
    }))
})

test('[SC10] a client can correct its step before a row has that version', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const first = await start(app, release({ total: 0 }))
    for (const key of ['a', 'b']) await app.get(first, key).create({ total: 5 })
    await start(connect({ actors: [] }), scaled('10'))
    const client = connect({ actors: [] })
    await client.get(await start(client, scaled('100')), 'a').update({ total: 1 })
    await expect(start(app, scaled('10'))).rejects.toThrow('returns another result')
    await start(app, scaled('100'))
  }))

test('[SC2] a client cannot create an actor without a field whose default varies', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const type = await start(
      app,
      release(() => ({ name: '', id: Math.random(), visits: counter(0) })),
    )
    await app.get(type, 'a').create({})
    const client = connect({ actors: [] })
    const Partial = await start(client, release({ name: '' }))
    await client.get(Partial, 'a').update({ name: 'Ann' })
    await expect(client.get(Partial, 'b').create({})).rejects.toThrow('the members need the field id')
    // A member that omits the field decides for the type.
    await app.get(await start(app, release({ name: '' })), 'b').create({})
  }))

test('[SC17] a member cannot replace a type that has actors with one that has the same fields', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const restart = (...types: string[]) => {
      app.wiring.registry.actors.clear()
      const actors = types.map(type => release({ name: '' }, { type }))
      return app.wiring
        .reload(actors)
        .then(() => app.wiring.checkInitialStates(() => undefined).then(() => actors))
    }
    await restart('usres')
    const [User] = await restart('users')
    await app.get(User as LooseActor, 'a').create({})
    await expect(restart('people')).rejects.toThrow('people has the fields of users, which has stored actors')
    await restart('usres')
    await restart('users')
    await restart()
    await restart('people')
  }))
