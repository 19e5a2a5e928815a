import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { Application } from '../application/application.ts'
import {
  first,
  type Profile,
  profiles,
  recordMigrate,
  second,
  start,
  startUnscanned,
  third,
} from '../data/calls/profiles.fixture.ts'
import { recordRows } from '../data/calls/version-record.ts'
import { deploy } from '../data/queries/deployments.fixture.ts'

const [, row] = recordRows('profiles')
const skip = { from: [], to: [] }

/** 0.5.0 has no such record. */
async function replaceRecord({ wiring }: Application, value?: Json): Promise<void> {
  const operation =
    value === undefined ? ({ op: 'delete', ...row } as const) : ({ op: 'put', ...row, value } as const)
  await wiring.calls.unrecorded(caller => wiring.store.commitAlone([operation], caller, false))
}

async function createAnn(app: Application): Promise<void> {
  await app.get(await start<Profile>(app, first()), 'ann').create({ name: 'Ann' })
}

const annIn = async (app: Application, type: Profile) => (await app.read(type, 'ann')).state

test('[SC4] the record of 0.5.0 supplies the defaults, before and after a member has replaced it', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    await createAnn(app)
    await start(app, second())
    await replaceRecord(app)
    expect((await annIn(connect({ actors: [] }), third())).visibility).toBe('private')
    await start(app, third())
    expect((await annIn(connect({ actors: [] }), third())).visibility).toBe('private')
  }))

test('[SC4] a sample of 0.5.0 that may be random is not used', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    await createAnn(app)
    await startUnscanned(
      app,
      profiles(() => ({ name: '', token: Math.random(), locale: 'en' })),
    )
    await replaceRecord(app)
    const reading = (name: string): Profile =>
      profiles(() => ({ name: '', locale: 'en' }), {
        migrations: {
          2: {
            from: [name, 'name'],
            to: ['name'],
            run: (old: Record<string, string>) => ({ name: old[name] }),
          },
        },
      })
    expect((await annIn(connect({ actors: [] }), reading('locale'))).name).toBe('en')
    await expect(annIn(connect({ actors: [] }), reading('token'))).rejects.toThrow('add defaults: { token')
  }))

test('[SC8] a default that 0.6.0 found to depend on the date stays unrecorded, until it is blank', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const warnings: string[] = []
    const release = (day: string) => profiles(() => ({ name: '', day }), { on: {}, alwaysStore: false })
    await start(app, release('Monday'))
    await replaceRecord(app, {
      versions: [{ version: 1, fields: { name: '' }, excluded: ['day'], coversEarlier: true, added: [] }],
    })
    const recorded = async () =>
      (await app.wiring.calls.unrecorded(caller => app.wiring.store.readRows([row], caller)))[0]?.value
    for (const day of ['Tuesday', 'Wednesday']) await start(app, release(day), warnings)
    expect(warnings).toEqual([])
    expect(await recorded()).toMatchObject({ versions: [{ excluded: ['day'] }] })
    expect(await recorded()).not.toHaveProperty('versions.0.added')
    await start(app, release(''))
    expect(await recorded()).toMatchObject({ versions: [{ fields: { day: '' }, excluded: [] }] })
  }))

test.each([
  ['0.7.0', { migratesTo: 2 }],
  ['0.6.0', {}],
])('[MT5] a version that %s has produced with migrate needs a step, also after further starts', (_, target) =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    const entry = { fields: { name: '' }, excluded: [] }
    await replaceRecord(app, {
      versions: [
        { ...entry, version: 1, coversEarlier: true },
        { ...entry, version: 2, coversEarlier: false, ...target },
      ],
    })
    const release = (more: object) =>
      startUnscanned<Profile>(app, second({ index: { name: 'name' }, ...more }))
    for (const more of [{ version: 2 }, { version: 2 }, { migrations: { 3: skip } }]) {
      const type = await release(more)
      await expect(annIn(app, type)).rejects.toThrow('needs a step for version 2')
      await expect(app.count(type, 'name' as never, 'Bob' as never)).rejects.toThrow('need a step for name')
    }
    expect((await annIn(app, await release({ migrations: { 2: skip, 3: skip } }))).name).toBe('Ann')
  }),
)

test('[SC1] a step receives the default that migrate received', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    const withPrivacy = (isPrivate: boolean, more: object): Profile =>
      profiles(() => ({ name: '', isPrivate }), more)
    for (const type of [
      withPrivacy(true, { migrations: { 2: skip } }),
      withPrivacy(false, { migrations: { 3: skip } }),
    ])
      await recordMigrate(app, await startUnscanned(app, type), {
        unmigrated: ['isPrivate'],
        steps: [],
        fields: type.definition.state(),
      })
    const { state, migrations } = third(4).definition
    const last = profiles(state, { migrations: { 2: skip, 3: skip, ...migrations } })
    expect((await annIn(app, await start<Profile>(app, last))).visibility).toBe('private')
  }))

test('[MT5, SC9] a version that 0.7.0 has run without a step is an empty step, and its default stays', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    await createAnn(app)
    const entry = { excluded: [], coversEarlier: true, unmigrated: [] }
    await replaceRecord(app, {
      versions: [
        { ...entry, version: 1, fields: { name: '', isPrivate: false } },
        { ...entry, version: 3, fields: { name: '', isPrivate: true } },
      ],
    })
    const changed = (more: object): Profile => profiles(() => ({ name: '', isPrivate: false }), more)
    for (const type of [
      changed({ version: 3 }),
      changed({ version: 3 }),
      changed({ migrations: { 4: skip } }),
    ])
      expect(await annIn(app, await start(app, type))).toEqual({ name: 'Ann', isPrivate: true })
  }))
