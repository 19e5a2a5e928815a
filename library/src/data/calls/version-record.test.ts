import { describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import {
  emptyStep,
  first,
  type Profile,
  profiles,
  second,
  start,
  startUnscanned,
  third,
} from './profiles.fixture.ts'

async function createAnn(app: Application): Promise<void> {
  await app.get(await start<Profile>(app, first()), 'ann').create({ name: 'Ann' })
}

const visibilityIn = async (app: Application, type: Profile) => (await app.read(type, 'ann')).state.visibility

/** A step that stores in `name` which of these fields have a recorded default. */
const listing = (...from: string[]) => ({
  2: {
    from,
    to: ['name'],
    defaults: Object.fromEntries(from.map(name => [name, undefined])),
    run: (old: Record<string, unknown>) => ({ name: from.filter(name => old[name] !== undefined).join() }),
  },
})

const reads: Record<string, (app: Application, type: Profile) => Promise<unknown>> = {
  call: (app, type) => app.get(type, 'ann').get(),
  read: (app, type) => app.read(type, 'ann'),
  list: (app, type) => app.list(type, ''),
  find: (app, type) => app.find(type, 'visibility', 'private'),
  count: async (app, type) => (await app.count(type, 'visibility', 'private')) && 'private',
  entries: async (app, type) =>
    (await app.entries(type, 'ann', 'log')).entries[0]?.value === 'true' && 'private',
  query: (app, type) => app.query(db => db.read(type, 'ann')),
  queryPage: (app, type) => app.query(db => db.find(type, 'visibility', 'private')),
  transaction: (app, type) => app.transaction(tx => tx.get(type, 'ann').get()),
  transactionPage: (app, type) => app.transaction(tx => tx.list(type, '')),
  take: (app, type) => app.transaction(async tx => (await tx.take(type, 'visibility', 'private'))?.get()),
  async watch(app, type) {
    for await (const { actors } of app.watch(type, '')) return actors
  },
}

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test('[SC1, SC3] each kind of read, as the first one of a process, migrates the default of an added field', () =>
    deploy({ actors: [], replicas }, async ({ members, connect }) => {
      const [app] = members
      await createAnn(app)
      await start(app, second())
      for (const [name, read] of Object.entries(reads)) {
        const type = third()
        for (const member of members) member.wiring.define([type])
        for (const reader of [app, connect({ actors: [type] })])
          expect(JSON.stringify(await read(reader, type)), name).toContain('private')
      }
    }))
})

test('[SC3] a definition that is not registered gets the defaults, and only those of its own cluster', async () => {
  const type = third()
  for (const isPrivate of [true, false]) {
    await deploy({ actors: [] }, async ({ members: [app], connect }) => {
      await createAnn(app)
      await start(
        app,
        profiles(() => ({ name: '', isPrivate })),
      )
      expect(await visibilityIn(connect({ actors: [] }), type)).toBe(isPrivate ? 'private' : 'public')
    })
  }
})

test('[SC2] a restart of the previous release keeps the default of a field that it lacks', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    await start(app, second())
    await start(app, first())
    expect(await visibilityIn(app, await start(app, third()))).toBe('private')
  }))

test('[SC1] a version with an empty step adds its defaults to earlier states too', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    await start(app, second({ migrations: { 2: emptyStep } }))
    expect(await visibilityIn(app, await start(app, third(3)))).toBe('private')
  }))

test('[SC1] a random default is not recorded', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    await startUnscanned(
      app,
      profiles(() => ({ name: '', token: Math.random() })),
    )
    const type = await start<Profile>(
      app,
      profiles(() => ({ name: '' }), { migrations: listing('name', 'token') }),
    )
    expect((await app.read(type, 'ann')).state.name).toBe('name')
  }))

test('[SC1, MG2, MG6] check and migrate use the defaults, and check reports the refusal of a start', () =>
  deploy({ actors: [] }, async ({ members, connect }) => {
    const [app] = members
    await createAnn(app)
    await start(app, second())
    const client = connect({ actors: [] })
    const { problems } = await client.check({ actors: [profiles(() => ({ name: 0, isPrivate: true }))] })
    expect(problems).toMatchObject([{ kind: 'fieldType', name: 'name', count: 1 }])
    const isPrivate = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: (value: { visibility: string }) =>
          value.visibility === 'private' ? { value } : { issues: [{ message: 'public' }] },
      },
    }
    const Checked = profiles(third().definition.state, {
      ...third().definition,
      schema: { state: isPrivate },
    })
    expect((await client.check({ actors: [Checked] })).problems).toEqual([])
    const type = third()
    for (const member of members) await start(member, type)
    expect((await connect({ actors: [type] }).migrate()).types).toMatchObject([{ rewritten: 1 }])
    const Plain = profiles(type.definition.state, { version: 2 })
    expect(await visibilityIn(connect({ actors: [] }), Plain)).toBe('private')
  }))

test('[AP35] an async step fails the call, instead of giving the initial state', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    const migrations = { 2: { from: ['name'], to: ['name'], run: async (old: object) => old } }
    const type = await startUnscanned<Profile>(app, second({ migrations }))
    await expect(app.get(type, 'ann').update({})).rejects.toThrow('version 2 of profiles is synchronous')
  }))

test('[SC2, SC5] clients record and check a type until a member defines it', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const client = (): Application => connect({ actors: [] })
    const warnings: string[] = []
    const changed = () => profiles(() => ({ name: 0, isPrivate: true }))
    await createAnn(client())
    await start(client(), second())
    expect(await visibilityIn(client(), third())).toBe('private')
    expect((await client().check({ actors: [changed()] })).problems).toMatchObject([{ kind: 'fieldType' }])
    await expect(start(client(), changed())).rejects.toThrow('name is a string, but its default is a number')
    await expect(start(app, changed())).rejects.toThrow('name is a string, but its default is a number')

    await start(app, second())
    for (const type of [first(), second(), profiles(() => ({ name: '', isPrivate: false }))])
      await start(client(), type, warnings)
    expect(await visibilityIn(client(), third())).toBe('private')
    await start(client(), third(), warnings)
    expect(warnings).toEqual([expect.stringMatching(/version 2 .* no member has recorded/)])
    await start(app, second({ migrations: { 2: emptyStep } }))
  }))

test('[SC2, SC5, SC9] a field that only a client declares keeps its default, unless another type replaces it', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const use = async (total: unknown) => {
      const client = connect({ actors: [] })
      const type = await start<Profile>(
        client,
        profiles(() => ({ name: '', total })),
      )
      return client.get(type, 'ann').get()
    }
    await createAnn(app)
    for (const total of ['20', '30']) expect(await use(total)).toMatchObject({ total: '20' })
    await start(app, first())
    expect(await use(0)).toMatchObject({ total: 0 })
    expect(await use('30')).toMatchObject({ total: '20' })
  }))

test('[SC2, SC5] a type is checked even if its initial state is too large to record twice', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const release = (name: unknown) => profiles(() => ({ name, text: 'x'.repeat(600_000) }))
    const warnings: string[] = []
    await app.get(await start<Profile>(app, release(''), warnings), 'ann').create({})
    await expect(start(app, release(0))).rejects.toThrow('name is a string, but its default is a number')
    expect(warnings).toEqual([])
  }))

test("[SC2, SC5] a member replaces a client's record of a higher version, and checks its own changes", () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    await start(connect({ actors: [] }), third(3))
    await createAnn(app)
    await expect(
      start(
        app,
        profiles(() => ({ name: 0 })),
      ),
    ).rejects.toThrow('name is a string, but its default is a number')
  }))

test('[SC2] an unchanged default is stored once, and a record that would be too large causes a warning', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const warnings: string[] = []
    const release = (version: number, letter: string) =>
      profiles(() => ({ [letter]: letter.repeat(300_000) }), { version })
    for (const version of [1, 2, 3, 4, 5]) await start(app, release(version, 'a'), warnings)
    await start(app, release(6, 'b'), warnings)
    await start(app, release(7, 'c'), warnings)
    expect(warnings).toEqual([])
    expect((await app.check({ actors: [release(8, 'd')] })).problems).toMatchObject([
      { examples: [{ message: expect.stringContaining('too large to record') }] },
    ])
  }))

test('[SC2] the defaults of a version that was rolled back do not replace those of the running one', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    for (const type of [
      second(),
      profiles(() => ({ name: '', isPrivate: false }), { migrations: { 2: emptyStep } }),
      second(),
    ])
      await start(app, type)
    expect(await visibilityIn(app, await start(app, third(3)))).toBe('private')
  }))

test('[SC3] a read with maxAgeMs needs no quorum, even as the first use of a type', () => {
  const type = profiles(() => ({ name: '' }), { version: 2 }) as Profile
  return deploy({ actors: [type] }, async ({ members: [app, other], environment }) => {
    await other.get(type, 'ann').create({ name: 'Ann' })
    await environment.sleep(2_000)
    const readRows = vi.spyOn(app.wiring.store, 'readRows')
    expect((await app.read(type, 'ann', { maxAgeMs: 60_000 })).state.name).toBe('Ann')
    expect(readRows).not.toHaveBeenCalled()
  })
})

test('[SC2] the fields of a script neither stop the next deployment nor become hidden, until a member declares them', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const release = (more: object) => profiles(() => ({ name: '', box: { size: 0 }, ...more }))
    await start(app, release({}))
    const client = connect({ actors: [] })
    const script = await start<Profile>(client, release({ note: 'a', box: { size: 0, mark: undefined } }))
    await client.get(script, 'ann').create({})
    await start(connect({ actors: [] }), release({ rank: 0, note: 'a' }))
    const next = await start<Profile>(app, release({ rank: 0, age: 0 }))
    expect(await app.get(next, 'ann').get()).toMatchObject({ note: 'a' })
    await app.get(next, 'ann').update({ name: 'Ann' })
    await expect(start(app, release({ age: 0, level: 0 }))).rejects.toThrow("removed: ['rank']")
  }))
