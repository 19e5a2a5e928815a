/** The unique constraints and recorded versions that are left in forum.ts. */
import assert from 'node:assert/strict'
import type { Constraint, Enforcement } from '@synod/library'
import { until } from '../processes/cluster.fixture.ts'
import type { Offices } from './offices.ts'

/** Each state of docs/reference/constraints.md. The actor `a` of each type has the name `ann`. */
export const constraintStates = {
  /** The type was new. */
  handles: { state: 'enforced', rejectsOtherWriters: true },
  /** `enforce` found no duplicate among the words of the names. */
  tags: { state: 'enforced', rejectsOtherWriters: true },
  /** The constraint came after the actors, of which `a` and `b` have the same name. */
  nicknames: { state: 'pending', rejectsOtherWriters: false },
  /** `enforce` was interrupted, before it found that `a` and `b` have the same name. */
  slugs: { state: 'pending', rejectsOtherWriters: true },
  /** The index now ignores case, so `a` and `b` have become duplicates. */
  emails: { state: 'pending', rejectsOtherWriters: true },
} as const

const secondNames = { handles: 'bob', tags: 'bob cy', nicknames: 'ann', slugs: 'ann', emails: 'Ann' }
const versionedTypes = ['profiles', 'pages', 'badges']

export function constraintsOf(app: Offices, member = 0): Promise<Constraint[]> {
  return app.call(member, '/constraints') as Promise<Constraint[]>
}

export function enforce(app: Offices, type: string): Promise<Enforcement> {
  return app.call(0, '/enforce', { type }) as Promise<Enforcement>
}

/** For the first deployment. */
export async function writeNames(app: Offices): Promise<void> {
  for (const [type, name] of Object.entries(secondNames)) {
    await app.call(0, '/create', { type, key: 'a', name: 'ann' })
    await app.call(1, '/create', { type, key: 'b', name })
  }
}

/** Stores one actor of each versioned type, whose key is the number of the deployment. */
export async function writeVersions(app: Offices, deployment: number): Promise<void> {
  for (const type of versionedTypes)
    await app.call(deployment, '/create', { type, key: String(deployment), name: 'ann' })
}

/** For the second deployment. It kills n1. */
export async function writeEnforcements(app: Offices): Promise<void> {
  const find = async (type: string): Promise<Constraint | undefined> =>
    (await constraintsOf(app, 1)).find(one => one.type === type)
  await until('the constraints are declared', async () => (await find('emails'))?.state === 'pending')
  assert.deepEqual((await enforce(app, 'tags')).duplicates, [])
  const interrupted = assert.rejects(app.call(0, '/interrupt-enforcement', { type: 'slugs' }))
  const kill = until(
    'the check starts',
    async () => (await find('slugs'))?.rejectsOtherWriters === true,
    20_000,
  )
  await Promise.all([interrupted, kill.finally(() => app.stop('SIGKILL', 'n1'))])
}

/** Throws unless each constraint has its intended state. */
export function assertConstraintStates(constraints: readonly Constraint[]): void {
  for (const [type, state] of Object.entries(constraintStates))
    assert.deepEqual(
      constraints.find(one => one.type === type),
      { type, index: 'name', ...state },
    )
}
