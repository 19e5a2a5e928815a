import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { next } from '../../app.fixture.ts'
import { actor, type Context, type Counter, counter, job, unique } from '../../index.ts'
import { storedRow } from '../migration/releases.fixture.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { define, keysOf, type LooseState } from '../queries/loose-types.fixture.ts'
import { start } from './profiles.fixture.ts'

const release = (state: LooseState, more = {}) => define({ state: () => state, ...more })
const index = { field: 'isPublic', computed: (state: LooseState) => state.isPublic }

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test('[SC9] reads, indexes and writes use the default with which a field was added', () =>
    deploy({ actors: [], replicas }, async ({ members, connect }) => {
      const [app] = members
      await app.get(await start(app, release({ name: '' })), 'ann').create({ name: 'Ann' })
      await start(app, release({ name: '', isPublic: false }))
      const Changed = release({ name: '', isPublic: true }, { index })
      const readers = [app, connect({ actors: [] })]
      for (const one of [...members, ...readers]) await start(one, Changed)
      await app.get(Changed, 'bob').create({})
      for (const reader of readers) {
        expect(await reader.get(Changed, 'ann').get()).toEqual({ name: 'Ann', isPublic: false })
        for (const name of Object.keys(index)) {
          expect(keysOf(await reader.find(Changed, name, false))).toEqual(['ann'])
          expect(await reader.count(Changed, name, true)).toBe(1)
        }
      }
      await app.migrate()
      expect((await storedRow(app, 'ann', 'issues'))?.state).toEqual({ name: 'Ann', isPublic: false })
    }))
})

test('[SC9] a kept default outlasts a new version, a rollback and a default that starts to vary', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const migrations = { 2: { from: ['name'], to: ['name'], run: Object } }
    await app.get(await start(app, release({ name: '' })), 'ann').create({})
    const later = [
      release({ name: '', rank: 1 }),
      release({ name: '', rank: 2 }, { migrations }),
      release({ name: '', rank: 3 }),
      define({ state: () => ({ name: '', rank: Math.random() }), migrations }),
    ]
    for (const type of later) expect((await app.read(await start(app, type), 'ann')).state.rank).toBe(1)
    expect((await app.check()).problems).toEqual([])
    const resetting = release(
      { name: '', rank: 4 },
      { migrations: { ...migrations, 3: { from: ['rank'], to: [] } } },
    )
    expect((await app.read(await start(app, resetting), 'ann')).state.rank).toBe(4)
  }))

test('[SC9] the start of a requested run stores the kept default', () => {
  const Mail = job({ type: 'mails', run: () => undefined })
  const on = { mail: (_: object, __: unknown, { run }: { run(...all: unknown[]): void }) => run(Mail, 'm') }
  return deploy({ actors: [], runs: [Mail] }, async ({ members, connect }) => {
    const [app] = members
    const Old = await start(
      app,
      release(
        { name: '' },
        { on: { ...on, create: (own: object, fields: object) => void Object.assign(own, fields) } },
      ),
    )
    await start(app, release({ name: '', rank: 1 }, { on }))
    const Changed = release({ name: '', rank: 2 }, { on })
    for (const member of members) await start(member, Changed)
    const old = connect({ actors: [Old] }).get(Old, 'ann')
    await old.create({ name: 'Ann' })
    await (old as unknown as { mail(): Promise<void> }).mail()
    while ((await storedRow(app, 'ann', 'issues'))?.outbox !== undefined);
    expect((await app.read(Changed, 'ann')).state.rank).toBe(1)
  })
})

test('[SC13] a removed field is hidden from all reads, and stays stored for older code', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const Old = await start(app, release({ name: '', phone: '' }, { index: { phone: unique('phone') } }))
    await app.get(Old, 'ann').create({ phone: '1' })
    const options = {
      removed: ['phone'],
      schema: { state: z.strictObject({ name: z.string() }) },
      index: { size: (state: object) => Object.keys(state).length },
    }
    const New = await start(app, release({ name: '' }, options))
    const state = { name: 'Ann' }
    expect(await app.get(New, 'ann').update(state)).toEqual(state)
    expect(await app.get(New, 'ann').get()).toEqual(state)
    expect(await app.transaction(tx => tx.get(New, 'ann').get())).toEqual(state)
    expect((await app.query(db => db.read(New, 'ann'))).state).toEqual(state)
    expect([...(await app.find(New, 'size', 1))]).toEqual([{ key: 'ann', state }])
    expect(JSON.stringify(await next(app.watch(New, '')))).not.toContain('phone')
    await expect(app.get(New, 'ann').update({ phone: '2' })).rejects.toThrow('phone')
    expect(await app.check()).toMatchObject({ problems: [], notes: [] })
    expect(
      await connect({ actors: [Old] })
        .get(Old, 'ann')
        .get(),
    ).toEqual({ ...state, phone: '1' })
  }))

test('[SC13] deleting the field that was added last hides it, unless the schema still names it', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const read = async (state: LooseState, more = {}) =>
      app.get(await start(app, release(state, more)), 'ann').update({ name: 'Ann' })
    await start(app, release({ name: '' }))
    await app.get(await start(app, release({ name: '', phone: '' })), 'ann').create({ phone: '1' })
    expect(await read({ name: '' })).toEqual({ name: 'Ann' })
    expect(await app.check()).toMatchObject({ problems: [], notes: [] })
    const schema = { state: z.object({ phone: z.string().optional() }) }
    expect(await read({ name: '' }, { schema })).toEqual({ name: 'Ann', phone: '1' })
    expect(await read({ name: '', phone: '' })).toEqual({ name: 'Ann', phone: '1' })
  }))

test('[SC13] after a rollback, a method cannot replace the value of a field that it no longer sees', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const on = { visit: (state: { visits?: number }) => (state.visits = (state.visits ?? 0) + 1) }
    const visit = async (state: LooseState) =>
      (app.get(await start(app, release(state, { on })), 'ann') as unknown as { visit(): number }).visit()
    expect(await visit({ name: '' })).toBe(1)
    expect(await visit({ name: '', visits: undefined })).toBe(2)
    await expect(visit({ name: '' })).rejects.toThrow('would replace the stored visits')
    expect(await visit({ name: '', visits: undefined })).toBe(3)
  }))

test('[SC5, SC9] the step that a refusal shows keeps the default of a field that becomes optional', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const state = (day: string, more = {}) => ({ visits: { [day]: 0 }, ...more })
    await app.get(await start(app, release(state('2030-01-01'))), 'ann').create({})
    await start(app, release(state('2030-01-02', { isPrivate: true })))
    const optional = state('2030-01-03', { isPrivate: undefined })
    await expect(start(app, release(optional))).rejects.toThrow(
      'it lacks isPrivate, and would lose the default',
    )
    const migrations = { 2: { from: ['isPrivate'], to: ['isPrivate'], run: Object } }
    const type = await start(app, release(optional, { migrations }))
    expect((await app.read(type, 'ann')).state.isPrivate).toBe(true)
    expect((await app.check()).problems).toEqual([])
  }))

test('[SC9] a stored actor keeps the value with which a counter was added', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const on = {
      create: (own: LooseState) => void Object.assign(own, { name: 'x' }),
      earn: ({ credit }: { credit: Counter }) => credit.add(1),
      remove: (_: object, __: unknown, { deleteActor }: Context) => deleteActor(),
    }
    const withCredit = (initial: number, more = {}) =>
      actor({ type: 'issues', state: () => ({ name: '', credit: counter(initial) }), on, ...more })
    const Old = await start(app, release({ name: '' }, { on }))
    for (const key of ['ann', 'bob', 'cy']) await app.get(Old, key).create()
    await start(app, withCredit(5))
    const Changed = await start(app, withCredit(100))
    const creditOf = async (key: string, type = Changed) => (await app.read(type, key)).state.credit
    await app.get(Changed, 'bob').earn()
    await app.transaction(async tx => {
      await tx.get(Changed, 'cy').remove()
      await tx.get(Changed, 'cy').earn()
    })
    await app.get(Changed, 'dan').create()
    const listed = await app.list(Changed, '', { counters: true })
    expect(listed.map(({ state }) => state.credit)).toEqual([5, 6, 101, 100])
    expect([await creditOf('ann'), await creditOf('absent')]).toEqual([5, 100])
    expect((await app.query(db => db.read(Changed, 'ann'))).state.credit).toBe(5)
    // Such a type stores no counter for a new actor.
    const Sparse = await start(app, withCredit(7, { alwaysStore: false }))
    await app.get(Sparse, 'eve').create()
    expect(await creditOf('eve', Sparse)).toBe(7)
  }))

test('[SC9] a release replaces only those parts of the recorded defaults whose types it changes', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const [older, oldest] = [connect({ actors: [] }), connect({ actors: [] })]
    const [first, second] = [{ name: '' }, { name: '', rank: 1, note: '', age: null, home: { a: 1 } }]
    for (const state of [first, second]) await start(app, release(state))
    const [Oldest, Older] = [await start(oldest, release(first)), await start(older, release(second))]
    const Retyped = await start(app, release({ name: '', rank: 2, note: 0, age: 0, home: { b: 2 } }))
    await oldest.get(Oldest, 'ann').create({})
    expect((await older.read(Older, 'ann')).state).toMatchObject({ rank: 1, note: '' })
    expect((await app.read(Retyped, 'ann')).state).toEqual({
      name: '',
      rank: 1,
      note: 0,
      age: 0,
      home: { a: 1, b: 2 },
    })
  }))
