/** An index function that was edited without a declared change. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, each, UniqueViolation, unique } from '../../index.ts'
import { start } from '../calls/profiles.fixture.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import { validationLimits } from './index-validation.ts'
import { scanMetric } from './scan-reports.ts'

const limits = { ...validationLimits }
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(validationLimits, limits)
})

type Fold = (name: string) => string | undefined
const state = () => ({ name: '' })
const users = (fold: Fold, more: object = {}) =>
  actor({
    type: 'users',
    state,
    index: { name: ({ name }) => fold(name) },
    ...(more as Record<never, never>),
  })
const uniqueUsers = (fold: Fold) =>
  actor({ type: 'users', state, index: { name: unique(({ name }) => fold(name)) } })
type User = ReturnType<typeof uniqueUsers>
const exact: Fold = name => name
const lower: Fold = name => name.toLowerCase()

/** Only the value of the last actor differs between the two functions. */
async function fill(app: Application, type: User, count = 300): Promise<void> {
  await Promise.all(numbered('a', count).map(name => app.get(type, name).create({ name })))
  await app.get(type, 'z').create({ name: 'Zoe' })
}

const keysOf = (listed: readonly { key: string }[]): string[] => listed.map(({ key }) => key)
const stateOf = async (app: Application) => (await app.constraints.list())[0]?.state
const makeLarge = () =>
  Object.assign(validationLimits, { actors: 100, recheckedActors: 20, actorsPerStep: 10 })

describe.each([false, true])('in a large type: %s', isLarge => {
  test.each([false, true])(
    '[OQ10] the first query has the results of the edit, after an early check: %s',
    isEarly => {
      if (isLarge) makeLarge()
      const [Old, New] = [users(exact), users(lower)]
      const logs: string[] = []
      return deploy(
        { actors: [Old], logger: (_, message) => void logs.push(message) },
        async ({ members: [app] }) => {
          await fill(app, Old)
          await start(app, New)
          if (isEarly) await app.wiring.checkIndexes()
          expect(await app.count(New, 'name', 'zoe')).toBe(1)
          expect(await app.count(New, 'name', 'Zoe')).toBe(0)
          expect(logs).toEqual([expect.stringContaining('raise indexVersions.name')])
        },
      )
    },
  )

  test.each<[string, (suffix: { value: string } | undefined) => string]>([
    ['fails', suffix => (suffix as { value: string }).value],
    ['gives other values', suffix => suffix?.value ?? '?'],
  ])('[OQ10] the first query corrects a function that %s until the program sets a variable', (_, read) => {
    if (isLarge) makeLarge()
    let suffix: { value: string } | undefined
    const [Old, Late] = [users(exact), users(name => name + read(suffix))]
    return deploy({ actors: [Old] }, async ({ members: [app] }) => {
      await fill(app, Old)
      await start(app, Late)
      await app.wiring.checkIndexes()
      suffix = { value: '' }
      expect(await app.count(Late, 'name', 'Zoe')).toBe(1)
    })
  })
})

test('[OQ10] [OQ17] with an ID, a large index responds at once, and is checked in the background', () => {
  makeLarge()
  const fold = vi.fn(lower)
  const more = { indexIds: { name: 'one' } }
  const [Old, New] = [users(exact, more), users(fold, more)]
  return deploy({ actors: [Old] }, async ({ members: [app], environment }) => {
    await fill(app, Old)
    await start(app, New)
    expect(await app.count(New, 'name', 'a1000')).toBe(1)
    expect(fold.mock.calls.length).toBeLessThan(300)
    await environment.sleep(5_000)
    expect(await app.count(New, 'name', 'zoe')).toBe(1)
    const Other = await start(app, users(exact, { indexIds: { name: 'two' } }))
    expect(await app.count(Other, 'name', 'Zoe')).toBe(1)
  })
})

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test('[OQ15] [OQ16] a client does not use the index of members with another function, also after they change', () => {
    const Old = users(exact)
    return deploy({ actors: [Old], replicas }, async ({ members, connect }) => {
      await fill(members[0], Old, 30)
      const [same, edited] = [users(String), users(lower)].map(type => ({
        type,
        app: connect({ actors: [type] }),
      }))
      if (same === undefined || edited === undefined) expect.unreachable()
      const scans = () => members.flatMap(({ wiring }) => scanMetric(wiring.groups.all).samples)
      const results = async ({ app, type }: typeof same, name: string) => [
        keysOf(await app.find(type, 'name', name)),
        await app.count(type, 'name', name),
        await app.transaction(async tx => (await tx.take(type, 'name', name))?.key),
      ]
      expect(await results(same, 'Zoe')).toEqual([['z'], 1, 'z'])
      expect(scans()).toEqual([])
      expect(await results(edited, 'zoe')).toEqual([['z'], 1, 'z'])
      for (const member of members) await start(member, users(lower))
      expect(await results(same, 'Zoe')).toEqual([['z'], 1, 'z'])
      const before = scans()
      expect(await results(edited, 'zoe')).toEqual([['z'], 1, 'z'])
      expect(scans()).toEqual(before)
    })
  })

  test('[OQ16] [UQ15] a client with another unique function checks its own values, and marks the constraint', () => {
    const [Old, New] = [uniqueUsers(exact), uniqueUsers(lower)]
    return deploy({ actors: [Old], replicas }, async ({ members: [app], connect }) => {
      await fill(app, Old, 3)
      const client = connect({ actors: [New] })
      await expect(client.get(New, 'y').create({ name: 'zoe' })).rejects.toThrow(UniqueViolation)
      expect(await stateOf(app)).toBe('enforced')
      await client.get(New, 'y').create({ name: 'Yan' })
      expect(await stateOf(app)).toBe('pending')
    })
  })

  test.each(['client', 'member'])(
    '[UQ16] the first write that shows the other function of a %s is noticed',
    role => {
      const [Old, New] = [uniqueUsers(exact), uniqueUsers(lower)]
      const logs: string[] = []
      const logger = (_: string, message: string) => void logs.push(message)
      return deploy({ actors: [New], replicas, logger }, async ({ members, connect, environment }) => {
        const [app] = members
        await app.get(New, 'a').create({ name: 'ann' })
        const writer = role === 'client' ? connect({ actors: [Old] }) : members[1]
        if (role === 'member') await start(members[1], Old)
        for (const member of members) await member.wiring.checkIndexes()
        await writer.get(Old, 'b').create({ name: 'bob' })
        await environment.sleep(1_000)
        expect(await stateOf(app)).toBe('enforced')
        await writer.get(Old, 'c').create({ name: 'ANN' })
        await environment.sleep(1_000)
        expect(await app.constraints.list()).toMatchObject([{ state: 'pending', rejectsOtherWriters: true }])
        expect(logs.join()).toContain('than in a process that has written it')
      })
    },
  )

  test('[UQ16] writes with the same function keep the constraint enforced, also if their labels are omitted or merged', () => {
    const Tagged = actor({
      type: 'users',
      state: () => ({ tags: [] as string[] }),
      index: { tags: unique(each(({ tags }) => tags.map(tag => tag.toLowerCase()))) },
    })
    return deploy({ actors: [Tagged], replicas }, async ({ members, connect, environment }) => {
      const client = connect({ actors: [Tagged] })
      const [a, b] = [client.get(Tagged, 'a'), client.get(Tagged, 'b')]
      await client.get(Tagged, 'first').create({ tags: ['E'] })
      for (const member of members) await member.wiring.checkIndexes()
      await a.create({ tags: ['A'.repeat(900)] })
      await b.create({ tags: numbered('B'.repeat(100), 200) })
      await Promise.all(numbered('C', 20).map(tag => a.update({ tags: [tag, 'D'] })))
      await client.transaction(async tx => {
        await tx.get(Tagged, 'a').update({ tags: ['e'] })
        await tx.get(Tagged, 'first').update({ tags: ['d'] })
      })
      await b.delete()
      await environment.sleep(1_000)
      expect(await stateOf(members[0])).toBe('enforced')
    })
  })

  test('[UQ15] an edit returns the constraint to pending at the start, and an unchanged function does not', () => {
    const Old = uniqueUsers(exact)
    return deploy({ actors: [Old], replicas }, async ({ members, environment }) => {
      const [app] = members
      const restart = async (type: User) => {
        for (const member of members) await start(member, type).then(() => member.wiring.checkIndexes())
        await environment.sleep(1_000)
        return app.constraints.list()
      }
      await fill(app, Old, 3)
      expect(await restart(uniqueUsers(String))).toMatchObject([{ state: 'enforced' }])
      const New = uniqueUsers(lower)
      expect(await restart(New)).toMatchObject([{ state: 'pending', rejectsOtherWriters: true }])
      await app.constraints.enforce(New, 'name')
      for (const [at, member] of members.entries()) await member.get(New, `m${at}`).create({ name: `M${at}` })
      expect(await stateOf(app)).toBe('enforced')
    })
  })
})

test.each([
  ['another index has the value', { search: ({ name }: { name: string }) => name.toLowerCase() }, []],
  ['its labels are omitted', {}, numbered('user@example.com', 300)],
])('[UQ16] a write with the other function is noticed although %s', (_, others, more) => {
  const define = (fold: (name: string) => string) =>
    actor({
      type: 'users',
      state: () => ({ name: '', aliases: [] as string[] }),
      index: {
        name: unique(each(({ name, aliases }) => [name, ...aliases].map(one => fold(one)))),
        ...others,
      },
    })
  const [Old, New] = [define(String), define(name => name.toLowerCase())]
  return deploy({ actors: [New] }, async ({ members: [app], connect, environment }) => {
    await app.get(New, 'a').create({ name: 'ann' })
    await app.wiring.checkIndexes()
    await connect({ actors: [Old] })
      .get(Old, 'b')
      .create({ name: 'ANN', aliases: more })
    await environment.sleep(1_000)
    expect(await stateOf(app)).toBe('pending')
  })
})

test('[UQ16] a duplicate is noticed although both functions agree on the written row', () => {
  const [Old, New] = [uniqueUsers(exact), uniqueUsers(lower)]
  return deploy({ actors: [Old] }, async ({ members: [app, old], environment }) => {
    await old.get(Old, 'a').create({ name: 'Ann' })
    await start(app, New)
    await app.wiring.checkIndexes()
    await environment.sleep(1_000)
    expect(await app.constraints.enforce(New, 'name')).toMatchObject({ state: 'enforced' })
    await old.get(Old, 'b').create({ name: 'ann' })
    await environment.sleep(1_000)
    expect(await stateOf(app)).toBe('pending')
  })
})

test('[UQ15] a duplicate among entries that the edited function has produced returns the constraint to pending', () => {
  validationLimits.actorsPerStep = 1
  const [Old, New] = [uniqueUsers(exact), uniqueUsers(lower)]
  return deploy({ actors: [Old] }, async ({ members: [writer, app], environment }) => {
    await start(app, New)
    app.wiring.groups.all[0].changeStream.definitions.define(app.wiring.registry.actors.get('users') ?? New)
    await fill(writer, Old, 5)
    await writer.get(Old, 'y').create({ name: 'zoe' })
    await environment.sleep(1_000)
    expect(await stateOf(app)).toBe('enforced')
    await app.wiring.checkIndexes()
    await environment.sleep(1_000)
    expect(await stateOf(app)).toBe('pending')
  })
})

test('[OQ16] a transaction with an edited function conflicts with the writes of the old one', () => {
  const [Old, New] = [users(exact), users(lower)]
  return deploy({ actors: [Old] }, async ({ members: [old, app] }) => {
    await fill(old, Old, 1)
    await start(app, New)
    const hasRead = Promise.withResolvers<void>()
    const written = hasRead.promise.then(() => old.get(Old, 'ann').create({ name: 'Ann' }))
    const count = await app.transaction(async tx => {
      const found = await tx.count(New, 'name', 'ann')
      hasRead.resolve()
      await written
      await tx.get(New, 'result').create({ name: String(found) })
      return found
    })
    expect(count).toBe(1)
  })
})
