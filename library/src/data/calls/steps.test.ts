import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { collection, type MigrationStep } from '../../index.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { define, keysOf, type LooseActor, type LooseState } from '../queries/loose-types.fixture.ts'
import { emptyStep, start, startUnscanned } from './profiles.fixture.ts'

afterEach(() => vi.restoreAllMocks())

const release = (state: LooseState | (() => LooseState), more = {}): LooseActor =>
  define({ state: typeof state === 'function' ? state : () => state, ...more })
const toCents: MigrationStep = {
  from: ['credit'],
  to: ['cents'],
  run: ({ credit }) => ({ cents: 100 * credit }),
}

/** Stores `a` with the first release, starts the others in order, and reads it with the last one. */
async function stateAfter(stored: LooseState, first: LooseActor, ...later: LooseActor[]): Promise<unknown> {
  let result: unknown
  await deploy({ actors: [] }, async ({ members: [app] }) => {
    await app.get(await start(app, first), 'a').create(stored)
    for (const type of later) await startUnscanned(app, type)
    result = await app
      .get(later.at(-1) as LooseActor, 'a')
      .get()
      .catch((error: Error) => error.message)
  })
  return result
}

test('[MT1] the steps run in order, receive only their fields, and let the others pass', async () => {
  const run = vi.fn(toCents.run)
  const migrations = {
    2: { ...toCents, run },
    3: { from: ['phone'], to: [] },
    4: emptyStep,
    5: {
      from: ['cents'],
      to: ['cents', 'note'],
      run: ({ cents }: LooseState) => ({ cents: `${cents}`, note: 'new' }),
    },
  }
  const first = release({ credit: 0, phone: '', note: '', at: new Date(0), undeclared: undefined })
  const last = release(
    { cents: '', note: '', at: new Date(0), added: true, undeclared: undefined },
    { migrations },
  )
  expect(last.definition.version).toBe(5)
  expect(
    await stateAfter({ credit: 2, phone: '1', note: 'old', at: new Date(7), undeclared: 3 }, first, last),
  ).toEqual({
    cents: '200',
    note: 'new',
    at: new Date(7),
    undeclared: 3,
    added: true,
  })
  expect(run.mock.calls).toEqual([[{ credit: 2 }]])
})

test.each([
  [() => ({}), 'must return the field cents'],
  [() => ({ cents: undefined }), 'must return the field cents'],
  [() => undefined, 'must return the field cents'],
  [() => ({ cents: 1, name: '' }), 'returns the field name: add it to its to'],
  [async () => ({ cents: 1 }), 'is synchronous'],
  [() => ({ cents: new Set([1]) }), 'the result of the step for version 2 of issues'],
])('[MT1] a step that does not return exactly its fields fails (%#)', async (run, message) => {
  const last = release({ cents: 0 }, { migrations: { 2: { ...toCents, run } } })
  expect(await stateAfter({}, release({ credit: 1 }), last)).toContain(message)
})

test('[MT1] a step can turn an array into a collection, but cannot read one', async () => {
  const migrations = {
    2: { from: ['text'], to: ['lines'], run: ({ text }: { text: string }) => ({ lines: text.split('') }) },
  }
  const lines = () => ({ lines: collection() })
  expect(await stateAfter({}, release({ text: 'ab' }), release(lines, { migrations }))).toEqual({ lines: 2 })
  const reading = { 2: { from: ['lines'], to: ['text'], run: () => ({ text: '' }) } }
  expect(
    await stateAfter({ lines: [1] }, release(lines), release({ text: '' }, { migrations: reading })),
  ).toContain('cannot read the collection lines')
})

test('[MT2] a field that the row lacks has the default with which it was added', async () => {
  const [first, added] = [release({ name: '' }), release({ name: '', credit: 3 })]
  const last = (version: number) =>
    release({ name: '', cents: 0 }, { migrations: { 2: emptyStep, [version]: toCents } })
  expect(await stateAfter({}, first, added, last(2))).toEqual({ name: '', cents: 300 })
  // Version 2 has never run.
  expect(await stateAfter({}, first, added, last(3))).toEqual({ name: '', cents: 300 })
  const changed = release({ name: '', credit: 4 }, { migrations: { 2: emptyStep } })
  expect(await stateAfter({}, first, added, changed, last(3))).toEqual({ name: '', cents: 300 })
})

test('[MT2] without a recorded default, the step fails and names the field, unless it declares one', async () => {
  const [first, random] = [release({ name: '' }), release(() => ({ name: '', credit: Math.random() }))]
  const last = (step: object) =>
    release({ name: '', cents: 0 }, { migrations: { 2: { ...toCents, ...step } } })
  const message = 'needs the field credit, which the state lacks'
  expect(await stateAfter({}, first, last({}))).toContain(message)
  expect(await stateAfter({}, first, random, last({}))).toContain(message)
  expect(await stateAfter({}, first, random, last({ defaults: { credit: 5 } }))).toEqual({
    name: '',
    cents: 500,
  })
  expect(await stateAfter({}, first, last({ to: [], run: undefined }))).toEqual({ name: '', cents: 0 })
})

test('[MT2] an optional field stays absent through several steps', async () => {
  const rename = (from: string, to: string) => ({
    from: [from],
    to: [to],
    run: (old: LooseState) => ({ [to]: old[from] }),
  })
  const last = release(
    { name: '', c: undefined },
    { migrations: { 2: rename('a', 'b'), 3: rename('b', 'c') } },
  )
  expect(await stateAfter({}, release({ name: '', a: undefined }), last)).toEqual({ name: '' })
  expect(await stateAfter({ a: 1 }, release({ name: '', a: undefined }), last)).toEqual({ name: '', c: 1 })
})

test('[MT3] a definition with migrate is rejected, and the error shows the step to write', () => {
  expect(() => release({}, { version: 3, migrate: Object })).toThrow(
    /no option migrate.*migrations: { 3: { from/,
  )
  expect(() => release({}, { migrate: Object, migrations: { 5: toCents } })).toThrow(
    'migrations: { 4: { from',
  )
})

test.each([
  [{ migrations: { 1: toCents } }, 'which is at least 2'],
  [{ migrations: { first: toCents } }, 'which is at least 2'],
  [{ migrations: [toCents] }, 'which is at least 2'],
  [{ version: 2, migrations: { 3: toCents } }, 'raise version'],
  [{ migrations: { 2: { from: ['a'] } } }, 'needs lists of fields'],
  [{ migrations: { 2: toCents, 3: () => ({}) } }, 'needs lists of fields'],
  [{ migrations: { 2: { from: ['a.b'], to: [] } } }, 'use a instead of a.b'],
  [{ migrations: { 2: { from: ['a'], to: ['b'] } } }, 'needs a function run that returns b'],
  [{ migrations: { 2: { ...toCents, to: [] } } }, 'has run, but no field in to'],
  [{ migrations: { 2: { ...toCents, default: {} } } }, 'defaults'],
  [{ migrations: { 2: { ...toCents, defaults: { a: 1 } } } }, 'which is not in from'],
])('[MT3] an invalid step is rejected (%#)', (options, message) => {
  expect(() => release({}, options)).toThrow(message)
})

test('[MT4, MT5] a row that needs a deleted step is unreadable, also to an index, until the step is back', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const current = (more: object) =>
      startUnscanned(
        app as Application,
        release({ name: '', cents: 0 }, { version: 2, index: { name: 'name', cents: 'cents' }, ...more }),
      )
    await app.get(await start(app, release({ name: '', credit: 0 })), 'a').create({ name: 'ann', credit: 2 })
    await current({ migrations: { 2: toCents } })
    const early = await current({})
    await expect(app.get(early, 'a').get()).rejects.toThrow(
      'needs the step for version 2, which this code lacks',
    )
    expect((await app.find(early, 'cents', 200, { allowIncomplete: true })).unreadable[0]?.reason).toContain(
      'need a step for cents',
    )
    expect((await app.find(early, 'name', 'bob')).unreadable).toEqual([])
    const skipping = await current({ migrations: { 2: emptyStep } })
    expect(await app.get(skipping, 'a').get()).toEqual({ name: 'ann', credit: 2, cents: 0 })
    await app.get(await current({ migrations: { 2: toCents } }), 'a').update({ name: 'bob' })
    const found = await app.find(await current({}), 'cents', 200)
    expect([keysOf(found), found.unreadable]).toEqual([['a'], []])
  }))

test('[MT5] a row is unreadable if the record lacks the step that it needs, as after an import', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const Current = await start(app, release({ cents: 0 }, { version: 2, index: { cents: 'cents' } }))
    const Old = release({ cents: 0 })
    await connect({ actors: [Old] })
      .get(Old, 'a')
      .create({ cents: 2 })
    await expect(app.get(Current, 'a').get()).rejects.toThrow('needs a step for version 2')
    await expect(app.count(Current, 'cents', 2)).rejects.toThrow('need a step for cents')
    expect((await app.check()).problems).toMatchObject([{ kind: 'migration', count: 1 }])
  }))

test('[MT5] a client that has the step takes an actor that the members cannot read', () => {
  const current = (more: object) => release({ cents: 0 }, { version: 2, index: { cents: 'cents' }, ...more })
  const unrelated = { from: ['cents'], to: ['cents'], run: (fields: LooseState) => fields }
  const Client = current({ version: 3, migrations: { 2: toCents, 3: unrelated } })
  return deploy({ actors: [] }, async ({ members, connect }) => {
    const [first] = members
    const Old = await start(first, release({ credit: 0 }))
    for (const credit of [1, 2]) await first.get(Old, `k${credit}`).create({ credit })
    await start(first, Client)
    for (const member of members)
      await startUnscanned(member, current({ version: 3, migrations: { 3: unrelated } }))
    const client = connect({ actors: [Client] })
    const take = (cents: number) =>
      client.transaction(async tx => (await tx.take(Client, 'cents', cents))?.key)
    expect([await take(200), await take(300)]).toEqual(['k2', undefined])
  })
})
