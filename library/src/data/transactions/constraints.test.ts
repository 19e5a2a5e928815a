import { describe, expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, NewerState, Refused, UniqueViolation, unique } from '../../index.ts'
import { type Deployment, deploy, numbered } from '../queries/deployments.fixture.ts'
import { scanLimits } from './duplicate-scan.ts'
import { User, userWithoutIndex } from './users.fixture.ts'

const Old = userWithoutIndex()
const actors = [User]
const name = { type: 'users', index: 'email' }
const enforced = { ...name, state: 'enforced', rejectsOtherWriters: true }
const pending = { ...name, state: 'pending', rejectsOtherWriters: false }

type Program = (app: Application, old: Application, deployment: Deployment) => Promise<void>

function run(replicas: number | undefined, program: Program): Promise<void> {
  return deploy({ actors, replicas }, deployment =>
    program(deployment.members[0], deployment.connect({ actors: [Old] }), deployment),
  )
}

async function insert(old: Application, keys: readonly string[], emailOf = (key: string) => key) {
  for (let from = 0; from < keys.length; from += 400) {
    const some = keys.slice(from, from + 400)
    await old.transaction(tx =>
      Promise.all(some.map(key => tx.get(Old, key).create({ email: emailOf(key) }))),
    )
  }
}

/** Runs `interfere` once, when `enforce` has rejected other writers and is about to read the index. */
function beforeScan({ wiring: { constraints } }: Application, interfere: () => Promise<unknown>): void {
  const { awaitCopies } = constraints
  constraints.awaitCopies = async caller => {
    constraints.awaitCopies = awaitCopies
    await constraints.awaitCopies(caller)
    await interfere()
  }
}

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test('[UQ2] [UQ3] [UQ5] the constraint of a new type rejects other writers until it is dropped', () =>
    run(replicas, async (app, old) => {
      await Promise.all(['a', 'b', 't/c'].map(key => app.get(User, key).create({ email: key })))
      expect(await old.constraints.list()).toEqual([enforced])
      for (const key of numbered('k', 20)) {
        const error = await old
          .get(Old, key)
          .create({})
          .catch((thrown: unknown) => thrown)
        expect(error).toBeInstanceOf(Refused)
        expect(String(error)).toContain('synod app drop-constraint users email')
      }
      await old.get(Old, 'b').delete()
      expect(await old.erase('t/')).toEqual({ rows: 1 })
      await expect(insert(old, ['x', 'y'])).rejects.toThrow(Refused)
      expect([await old.constraints.drop(Old, 'email'), await old.constraints.drop(Old, 'email')]).toEqual([
        true,
        false,
      ])
      await insert(old, numbered('k', 20))
      await expect(app.get(User, 'z').create({ email: 'a' })).rejects.toThrow(UniqueViolation)
    }))

  test('[UQ2] [UQ4] a pending constraint is enforced once its duplicates are gone', () =>
    run(replicas, async (app, old) => {
      await insert(old, ['a'])
      await app.get(User, 'b').create({ email: 'b' })
      expect(await app.constraints.list()).toEqual([pending])
      await insert(old, ['c', 'd'], () => 'a')
      expect(await app.constraints.enforce(User, 'email')).toEqual({
        ...pending,
        duplicates: [['a', 'c', 'd']],
      })
      await old.get(Old, 'c').update({ email: 'c' })
      await app.get(User, 'd').delete()
      const results = await Promise.all([1, 2].map(() => app.constraints.enforce(User, 'email')))
      expect(results).toEqual([1, 2].map(() => ({ ...enforced, duplicates: [] })))
      await expect(insert(old, ['e'])).rejects.toThrow(Refused)
    }))

  test('[UQ3] a type is not new if another writer commits after it was found empty', () =>
    run(replicas, async (app, old) => {
      // An application's first write opens the label window, which alone would make the declaration try again.
      await insert(old, numbered('k', 20))
      for (const key of numbered('k', 20)) await old.get(Old, key).delete()
      const { constraints } = app.wiring
      const update = constraints.update.bind(constraints)
      let inserted: Promise<void> | undefined
      constraints.update = (caller, change) =>
        update(caller, async (entries, ranges) => {
          const changed = await change(entries, ranges)
          inserted ??= insert(old, ['x', 'y'], () => 'same')
          await inserted
          return changed
        })
      await app.get(User, 'a').create({ email: 'a' })
      expect(await app.constraints.list()).toEqual([pending])
    }))
})

test('[UQ4] the scan finds a duplicate across two pages, and limits its list', () =>
  run(undefined, async (app, old) => {
    const keys = numbered('k', scanLimits.pageEntries)
    await insert(old, keys)
    await insert(old, ['z'], () => keys.at(-1) as string)
    expect((await app.constraints.enforce(User, 'email')).duplicates).toEqual([[keys.at(-1), 'z']])
    await insert(old, numbered('m', 2 * scanLimits.values), key => key.replace('m', 'k'))
    expect((await app.constraints.enforce(User, 'email')).duplicates).toHaveLength(scanLimits.values)
  }))

test('[UQ4] an interrupted enforcement can be repeated, and one whose constraint was dropped fails', () =>
  run(undefined, async (app, old) => {
    await insert(old, ['a'])
    beforeScan(app, () => Promise.reject(new Error('interrupted')))
    await expect(app.constraints.enforce(User, 'email')).rejects.toThrow('interrupted')
    expect(await app.constraints.list()).toEqual([{ ...pending, rejectsOtherWriters: true }])
    await expect(insert(old, ['b'])).rejects.toThrow(Refused)
    beforeScan(app, () => old.constraints.drop(Old, 'email'))
    await expect(app.constraints.enforce(User, 'email')).rejects.toThrow(/dropped, redefined or bypassed/)
    expect(await app.constraints.list()).toEqual([])
    expect(await app.constraints.enforce(User, 'email')).toMatchObject(enforced)
    await expect(app.constraints.enforce(User, 'name' as never)).rejects.toThrow(/no unique index name/)
  }))

test('[UQ2] [UQ4] code with another version or index function can write, and needs another check', () =>
  run(undefined, async (app, old, { connect }) => {
    const Next = actor({
      type: 'users',
      version: 2,
      state: () => ({ email: '', name: '' }),
      index: { email: unique(({ email }) => email.toLowerCase() || undefined) },
    })
    const next = connect({ actors: [Next] })
    for (const key of ['a', 'A']) await app.get(User, key).create({ email: key })
    await next.get(Next, 'b').create({ email: 'b' })
    expect(await app.constraints.list()).toEqual([{ ...pending, rejectsOtherWriters: true }])
    await expect(insert(old, ['c'])).rejects.toThrow(Refused)
    await expect(app.constraints.enforce(User, 'email')).rejects.toThrow(/users b cannot be checked/)
    expect(await next.constraints.enforce(Next, 'email')).toEqual({
      ...pending,
      rejectsOtherWriters: true,
      duplicates: [['A', 'a']],
    })
  }))

test('[UQ3] an empty type is not new if a member has defined it without the constraint', () =>
  run(undefined, async (app, old) => {
    await old.wiring.checkInitialStates(() => undefined)
    await app.wiring.checkInitialStates(() => undefined)
    await app.wiring.declareConstraints()
    expect(await app.constraints.list()).toEqual([pending])
    await insert(old, ['a'])
  }))

test('[UQ3] a type is new if every member has defined it with the constraint', () =>
  run(undefined, async app => {
    for (let start = 0; start < 2; start++) await app.wiring.checkInitialStates(() => undefined)
    await app.wiring.declareConstraints()
    expect(await app.constraints.list()).toEqual([enforced])
  }))

test('[UQ4] enforce finds a duplicate that an earlier index function has admitted', () =>
  run(undefined, async (app, _, { connect }) => {
    const index = { email: unique(({ email }: { email: string }) => email.toLowerCase()) }
    const Folded = actor({ type: 'users', state: User.definition.state as () => { email: string }, index })
    const { constraints } = connect({ actors: [Folded] })
    await app.get(User, 'a').create({ email: 'Ann' })
    expect(await constraints.enforce(Folded, 'email')).toMatchObject(enforced)
    await app.get(User, 'b').create({ email: 'ann' })
    expect(await constraints.enforce(Folded, 'email')).toEqual({
      ...pending,
      rejectsOtherWriters: true,
      duplicates: [['a', 'b']],
    })
  }))

test('[UQ1] a row for which the index fails blocks no new value, but one of newer code does', () =>
  run(undefined, async (app, old, { connect }) => {
    await old.get(Old, 'broken').create({ email: 'x'.repeat(901) })
    await app.get(User, 'a').create({ email: 'a' })
    await expect(app.get(User, 'b').create({ email: 'a' })).rejects.toThrow(UniqueViolation)
    const Newer = actor({ type: 'users', version: 2, state: User.definition.state })
    const newer = connect({ actors: [Newer] }).get(Newer, 'migrated')
    await newer.create({ email: 'c' })
    await expect(app.get(User, 'c').create({ email: 'c' })).rejects.toThrow(NewerState)
    await newer.delete()
    await app.get(User, 'c').create({ email: 'c' })
  }))
