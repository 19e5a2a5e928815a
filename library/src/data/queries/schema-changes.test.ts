/** Runs the rows of the table in docs/how-to/changing-code.md, with the old code on one member and the new code on the others. */
import { afterEach, expect, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { unique } from '../model/indexes/markers.ts'
import { range } from '../model/indexes/range.ts'
import { IndexDefinitions } from '../replica/index-definitions.ts'
import { ScanLog } from '../replica/scan-reports.ts'
import { deploy } from './deployments.fixture.ts'
import { define, keysOf, type LooseActor, type LooseState, record } from './loose-types.fixture.ts'

afterEach(() => vi.restoreAllMocks())

const fields = { name: '', price: 0, phone: '', address: { city: '' } }
const index = { name: 'name', price: 'price' }
const release = (state: object, options: object = {}) =>
  define({ state: () => structuredClone(state), index, ...options })
const withIndex = (changed: object) => release(fields, { index: changed })
const Base = release(fields)
const { price: _price, ...withoutPrice } = fields
const { phone: _phone, ...withoutPhone } = fields
const rename = { from: ['price'], to: ['cost'], run: ({ price }: LooseState) => ({ cost: price }) }
const retype = { from: ['price'], to: ['price'], run: ({ price }: LooseState) => ({ price: String(price) }) }
const Retyped = release({ ...fields, price: '' }, { migrations: { 2: retype } })

/** The fields of the indexes that a member builds after the change, if every row stores every field. */
function builtIndexes(Old: LooseActor, New: LooseActor): string[] {
  const [before = [], after = []] = [Old, New].map(type => {
    const definitions = new IndexDefinitions()
    definitions.define(type)
    return definitions.all
  })
  const built = after.filter(({ name, pure, fingerprint, accepts }) => {
    const stored = before.find(one => one.name === name && one.pure === pure)?.fingerprint
    return stored === undefined || (stored !== fingerprint && !accepts?.(stored, () => 0))
  })
  return built.map(({ name }) => name.slice('issues('.length, -1))
}

async function expectFullUse(app: Application, type: LooseActor): Promise<void> {
  await app.get(type, 'a').update({ name: 'rolled back' })
  for (const name of Object.keys(type.definition.index ?? {}))
    expect(keysOf(await app.find(type, name, range({}))).sort()).toEqual(['a', 'b'])
}

const compatible: [string, LooseActor, LooseActor, built: string[], scans: boolean][] = [
  ['add a field', Base, release({ ...fields, rank: 1 }), [], false],
  ['add a nested field', Base, release({ ...fields, address: { city: '', zip: undefined } }), [], false],
  ['change a default', Base, release({ ...fields, price: 5 }), [], false],
  ['add an index', Base, withIndex({ ...index, phone: 'phone' }), ['phone'], false],
  ['rename an index', Base, withIndex({ name: 'name', byPrice: 'price' }), [], false],
  ['change an index', Base, withIndex({ ...index, price: ['name', 'price'] }), ['name, price'], true],
  [
    'replace a function',
    withIndex({ ...index, price: (one: LooseState) => one.price }),
    Base,
    ['price'],
    true,
  ],
  ['remove an index', Base, withIndex({ name: 'name' }), [], true],
  ['delete a step', Retyped, release({ ...fields, price: '' }, { version: 2 }), ['price'], true],
]

test.each(compatible)('[FI4] %s: members with the old code keep working', (_, Old, New, built) => {
  expect(builtIndexes(Old, New)).toEqual(built)
  const program = async (old: Application, current: Application): Promise<void> => {
    await record(old, current)
    await old.get(Old, 'a').create({ name: 'ann' })
    await current.get(New, 'a').update({ name: 'anna' })
    const created = await current.get(New, 'b').create({ name: 'bob' })
    await old.get(Old, 'b').update({ phone: '1' })
    expect(await current.get(New, 'b').get()).toEqual({ ...created, phone: '1' })
    await expectFullUse(old, Old)
    await expectFullUse(current, New)
  }
  return play([Old], ({ apps }) => program(apps[0], apps[1]), [New])
})

test.each(compatible)('[FI4] %s: old clients keep working', (_, Old, New, _built, scans) => {
  const reports = vi.spyOn(ScanLog.prototype, 'report')
  return deploy({ actors: [New] }, async ({ members: [member], connect }) => {
    for (const key of ['a', 'b']) await member.get(New, key).create({ name: key })
    await expectFullUse(connect({ actors: [Old] }), Old)
    expect(reports.mock.calls.length > 0).toBe(scans)
  })
})

test.each<[string, LooseActor, built: string[], LooseState]>([
  [
    'rename a field',
    release({ ...withoutPrice, cost: 0 }, { index: { ...index, price: 'cost' }, migrations: { 2: rename } }),
    ['cost'],
    { ...withoutPrice, cost: 7 },
  ],
  ['change the type of a field', Retyped, ['price'], { ...fields, price: '7' }],
  [
    'remove a field',
    release(withoutPhone, { migrations: { 2: { from: ['phone'], to: [] } } }),
    [],
    { ...withoutPhone, price: 7 },
  ],
])('[FI7] %s: old code fails only after a write', (_, New, built, migrated) => {
  expect(builtIndexes(Base, New)).toEqual(built)
  const program = async (old: Application, current: Application): Promise<void> => {
    await record(old, current)
    for (const key of ['a', 'b']) await old.get(Base, key).create({ name: key, price: 7 })
    expect(await current.get(New, 'b').get()).toEqual({ ...migrated, name: 'b' })
    await expectFullUse(old, Base)
    await current.get(New, 'b').update({ name: 'bob' })
    await expect(old.get(Base, 'b').get()).rejects.toMatchObject({ name: 'NewerState' })
    await old.get(Base, 'a').update({ name: 'ann' })
    expect(keysOf(await old.find(Base, 'name', 'ann'))).toEqual(['a'])
    const byPrice = old.count(Base, 'price', 7)
    if (built.length === 0) expect(await byPrice).toBe(2)
    else await expect(byPrice).rejects.toThrow('may change price')
  }
  return play([Base], ({ apps }) => program(apps[0], apps[1]), [New])
})

const Constrained = withIndex({ name: unique('name') })

test.each<[string, LooseActor, LooseActor, built: string[], dropped: boolean, LooseState]>([
  ['add', withIndex({ name: 'name' }), Constrained, [], false, { name: 'a' }],
  ['rename', Constrained, withIndex({ byName: unique('name') }), [], true, { name: 'a' }],
  ['change', Constrained, withIndex({ phone: unique('phone') }), ['phone'], false, { name: 'c', phone: 'a' }],
  ['remove', Constrained, withIndex({ name: 'name' }), [], false, { name: 'a' }],
])('[UQ9] %s a constraint: old and new code write, and obey it', (_, Old, New, built, dropped, duplicate) => {
  expect(builtIndexes(Old, New)).toEqual(built)
  return deploy({ actors: [New] }, async ({ members: [member], connect }) => {
    const old: Application = connect({ actors: [Old] })
    await old.get(Old, 'a').create({ name: 'a', phone: 'a' })
    await member.get(New, 'b').create({ name: 'b', phone: 'b' })
    expect((await member.migrate()).problems).toEqual([])
    if (dropped) await member.constraints.drop(New, 'name')
    await expect(old.get(Old, 'c').create(duplicate)).rejects.toMatchObject({ name: 'UniqueViolation' })
    await expect(member.get(New, 'c').create(duplicate)).rejects.toMatchObject({ name: 'UniqueViolation' })
    await expectFullUse(old, Old)
  })
})
