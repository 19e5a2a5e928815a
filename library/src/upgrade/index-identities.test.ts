import { describe, expect, test } from 'vitest'
import { start } from '../data/calls/profiles.fixture.ts'
import type { StoredConstraint } from '../data/model/indexes/constraints.ts'
import { deploy, numbered } from '../data/queries/deployments.fixture.ts'
import { indexDefinitionOf } from '../data/replica/index-definitions.ts'
import { User, writeByName } from '../data/transactions/users.fixture.ts'
import { actor, unique } from '../index.ts'

const identity = { versions: '1 1 1', declared: undefined, normalForm: 'form', source: 'text' }
const userWith = (changes: object, base = User) =>
  actor({ ...base.definition, ...changes } as never) as unknown as typeof User

test('[OQ9] a replica keeps an index of 0.7.0 with the same declarations', () => {
  const stored = JSON.stringify({ ...identity, inputs: [] })
  const accepts = (changes: object) => indexDefinitionOf(userWith(changes), 'email').accepts?.(stored)
  expect([{}, { indexVersions: { email: 2 } }, { indexIds: { email: 'a' } }].map(accepts)).toEqual([
    true,
    false,
    false,
  ])
})

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test.each([{}, { indexIds: { email: 'a' } }])(
    '[UQ14] a constraint of 0.7.0 stays enforced, with %j',
    changes => {
      const Next = userWith(changes)
      return deploy({ actors: [Next], replicas }, async ({ members: [app, other] }) => {
        const { calls, constraints } = app.wiring
        const label = 7
        const watch = { period: 'p', labels: [label, 8] }
        const entry: StoredConstraint = {
          type: 'users',
          index: 'email',
          identity,
          state: 'enforced',
          rejectsOtherWriters: true,
          watch,
        }
        await calls.unrecorded(caller => constraints.update(caller, () => [entry]))
        await Promise.all(
          numbered('k', 20).map((key, at) => (at % 2 ? app : other).get(Next, key).create({ email: key })),
        )
        await writeByName(app, 'old', { email: 'old', name: '' }, [label])
        expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
        await app.constraints.enforce(Next, 'email')
        await writeByName(app, 'old', { email: 'older', name: '' }, [label])
        expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
      })
    },
  )
})

test('[UQ8] a constraint that was enforced below cluster version 7 gets a watch', () =>
  deploy({ actors: [User] }, async ({ members: [app] }) => {
    const { calls, constraints } = app.wiring
    const entry = {
      type: 'users',
      index: 'email',
      identity,
      state: 'enforced',
      rejectsOtherWriters: true,
    } as const
    await calls.unrecorded(caller => constraints.update(caller, () => [entry]))
    await app.get(User, 'a').create({ email: 'a' })
    expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
    await writeByName(app, 'b', { email: 'a', name: '' })
    expect(await app.constraints.list()).toMatchObject([{ state: 'pending' }])
  }))

test('[UQ14] a unique list of fields stays enforced when steps replace the migrate of its type', () => {
  const Next = userWith({ index: { email: unique('email') }, migrations: { 2: { from: ['phone'], to: [] } } })
  return deploy({ actors: [Next] }, async ({ members: [app] }) => {
    const { calls, constraints } = app.wiring
    const entry: StoredConstraint = {
      type: 'users',
      index: 'email',
      identity: { versions: 'fields 2 1', declared: undefined, source: 'email' },
      state: 'enforced',
      rejectsOtherWriters: true,
      watch: { period: 'p', labels: [7] },
    }
    const recorded = () => calls.unrecorded(caller => constraints.read(caller))
    await app.get(Next, 'a').create({ email: 'a' })
    await calls.unrecorded(caller => constraints.update(caller, () => [entry]))
    const Restarted = await start(app, userWith({}, Next))
    await app.get(Restarted, 'b').create({ email: 'b' })
    await writeByName(app, 'old', { email: 'old', name: '' }, [7])
    expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
    expect(await recorded()).toMatchObject([{ identity: { versions: 'fields 2 1' } }])
    await app.constraints.enforce(Restarted, 'email')
    await app.get(Restarted, 'c').create({ email: 'c' })
    expect(await app.constraints.list()).toMatchObject([{ state: 'enforced' }])
    expect(await recorded()).toMatchObject([{ recorded: { fields: ['email'] } }])
  })
})
