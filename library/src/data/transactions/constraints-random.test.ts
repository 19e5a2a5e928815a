/** Random deployments that add, change, rename and remove constraints, compared with a map of rows. */

import { constraintKeys } from '@synod/actors'
import { shownValue } from '@synod/runtime/protocol'
import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, each, Refused, UniqueViolation, unique } from '../../index.ts'
import type { Actor } from '../model/actors/definition.ts'
import { type Deployment, deploy } from '../queries/deployments.fixture.ts'
import { entryIn, isRecorded } from './constraint-entries.ts'
import { writeByName } from './users.fixture.ts'

interface Fields {
  email?: string | null
  team?: string
  tags?: string[]
}

interface Release {
  readonly actor: Actor
  readonly defaults: Fields
  /** By unique index: the values of a complete state. */
  readonly values: Record<string, (state: Fields) => string[]>
  readonly isFunction: boolean
}

const byEmail = ({ email }: Fields) => (email ? [email] : [])
const byTeam = ({ email, team }: Fields) => (email ? [`${team} ${email}`] : [])
const folded = ({ email }: Fields) => email?.toLowerCase()
const exact = ({ email }: Fields) => email ?? undefined

function release(index: object, values: Release['values'], team?: string, functionVersion = 0): Release {
  const defaults = { email: null, tags: [], ...(team && { team }) }
  const on = { put: (state: Fields, fields: Fields) => void Object.assign(state, fields) }
  const indexVersions = functionVersion > 0 ? { email: functionVersion } : {}
  const definition = { type: 'users', state: () => structuredClone(defaults), index, indexVersions, on }
  return { actor: actor(definition as never) as Actor, defaults, values, isFunction: functionVersion > 0 }
}

const list = (...fields: string[]) => unique(fields as never)
const releases = [
  release({}, {}),
  release({ email: 'email' }, {}, 'x'),
  release({ email: list('email') }, { email: byEmail }),
  release({ renamed: list('email') }, { renamed: byEmail }, 'x'),
  release({ email: list('team', 'email') }, { email: byTeam }, 'x'),
  release({ email: list('team', 'email') }, { email: byTeam }, 'y'),
  release({ tag: unique(each('tags' as never)) }, { tag: ({ tags = [] }) => tags }, 'x'),
  release({ email: unique(exact) }, { email: byEmail }, 'x', 1),
  release({ email: unique(folded) }, { email: state => byEmail({ email: folded(state) ?? null }) }, 'x', 2),
]

class Run {
  readonly rows = new Map<string, Fields>()
  readonly processes: { app: Application; code: Release; hasWritten?: boolean }[]

  readonly deployment: Deployment
  readonly seen: Set<string>
  readonly random: () => number

  constructor(deployment: Deployment, seen: Set<string>, code: Release, random: () => number) {
    this.deployment = deployment
    this.seen = seen
    this.random = random
    this.processes = deployment.members.slice(0, 2).map(app => ({ app, code }))
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item
  }

  fields({ defaults }: Release): Fields {
    const email = this.pick(['a', 'A', 'b', 'c', 'd', 'e', null])
    const all = {
      email,
      team: this.pick(['x', 'y']),
      tags: [...new Set([this.pick([...'pqrstuvw']), this.pick([...'stuvwxyz'])])],
    }
    return Object.fromEntries(Object.entries(all).filter(([name]) => name in defaults && this.random() < 0.7))
  }

  get admin(): Application {
    return this.deployment.members[2] as Application
  }

  record() {
    const { calls, constraints } = this.admin.wiring
    return calls.unrecorded(caller => constraints.read(caller))
  }

  async recordVersion() {
    const { calls, store } = this.admin.wiring
    const rows = [{ keyspace: 'app', key: constraintKeys[0] as string }]
    return (await calls.unrecorded(caller => store.readRows(rows, caller)))[0]?.version
  }

  /** The releases that have the recorded definition of a constraint. */
  async owners(index: string): Promise<Release[]> {
    const entry = entryIn(await this.record(), { type: 'users' }, index)
    return releases.filter(code => index in code.values && isRecorded(entry, code.actor))
  }

  async write(process: Run['processes'][number], key: string): Promise<string> {
    const { app, code } = process
    const fields = this.fields(code)
    const put = (tx: Pick<Application, 'get'>) =>
      (tx.get(code.actor, key) as never as { put(fields: Fields): Promise<void> }).put(fields)
    try {
      await (this.random() < 0.5 ? put(app) : app.transaction(put))
    } catch (error) {
      if (error instanceof UniqueViolation)
        return `violation of ${await this.confirm(error.index, code, key, fields)}`
      if (!(error instanceof Refused)) throw error
      expect(
        (await app.check({ actors: [code.actor] })).problems.map(({ kind, name }) => `${kind} ${name}`),
      ).toContain('definition email')
      expect((await this.owners('email')).map(one => one.isFunction)).toEqual([true])
      return 'missing function'
    }
    await this.readRows()
    expect(this.rows.get(key) ?? {}).toMatchObject(fields)
    return 'written'
  }

  /** A violation needs a declared or recorded constraint, and another actor with the value. */
  async confirm(index: string, code: Release, key: string, fields: Fields): Promise<string> {
    const guarded = (await this.admin.constraints.list()).some(
      one => one.index === index && one.rejectsOtherWriters,
    )
    const recorded = guarded ? (await this.owners(index)).filter(one => !one.isFunction) : []
    await this.readRows()
    const collides = ({ values }: Release) => {
      const valuesOf = (state: Fields) => values[index]?.({ ...code.defaults, ...state }) ?? []
      const own = valuesOf({ ...this.rows.get(key), ...fields })
      return [...this.rows].some(
        ([other, row]) => other !== key && valuesOf(row).some(one => own.includes(one)),
      )
    }
    if (collides(code)) return 'a declared constraint'
    expect(recorded.some(collides)).toBe(true)
    return 'a recorded constraint'
  }

  async readRows(): Promise<void> {
    const { calls, store } = this.admin.wiring
    const rows = keys.map(key => ({ keyspace: 'app', key: `${key}/users` }))
    const found = await calls.unrecorded(caller => store.read(rows, caller))
    this.rows.clear()
    for (const [at, { value }] of found.entries())
      if (value !== null) this.rows.set(keys[at] as string, Object(shownValue(value)).state)
  }

  async step(): Promise<void> {
    const process = this.pick(this.processes)
    const [choice, key] = [this.random(), this.pick(keys)]
    const { app, code } = process
    const index = Object.keys(code.values)[0]
    if (choice < 0.12) {
      const next = this.pick(releases)
      this.processes.splice(2, this.processes.length > 4 ? 1 : 0)
      this.processes.push({ app: this.deployment.connect({ actors: [next.actor] }), code: next })
    } else if (choice < 0.3 && index !== undefined) {
      // Old code keeps writing. Its violations are not confirmed, because the constraints change meanwhile.
      const other = this.pick(this.processes)
      const concurrent = (
        other.app.get(other.code.actor, key) as never as { put(fields: Fields): Promise<void> }
      ).put(this.fields(other.code))
      const [enforced, written] = await Promise.allSettled([
        app.constraints.enforce(code.actor, index as never),
        concurrent,
      ])
      if (enforced.status === 'rejected') expect(String(enforced.reason)).toMatch(/during its check/)
      else for (const [, ...rest] of enforced.value.duplicates) for (const one of rest) await this.remove(one)
      if (written.status === 'rejected')
        expect(String(written.reason)).toMatch(
          other.code.values.email ? /same value/ : /same value|index email, which/,
        )
    } else if (choice < 0.35) await app.constraints.drop(code.actor, this.pick(['email', 'renamed', 'tag']))
    else if (choice < 0.39)
      await writeByName(this.admin, key, { ...this.fields(code) }).catch(error =>
        expect(error).toBeInstanceOf(Refused),
      )
    else if (choice < 0.45) await this.remove(key)
    else {
      const [before, stored] = [await this.recordVersion(), JSON.stringify(this.rows.get(key))]
      const outcome = await this.write(process, key)
      this.seen.add(outcome)
      if (process.hasWritten)
        expect(await this.recordVersion(), 'only a declaration changes the record').toBe(before)
      process.hasWritten ||= JSON.stringify(this.rows.get(key)) !== stored
    }
  }

  async remove(key: string): Promise<void> {
    const { calls, store } = this.admin.wiring
    await calls.unrecorded(caller =>
      store.commit([{ op: 'delete', keyspace: 'app', key: `${key}/users` }], caller),
    )
  }

  async verify(): Promise<void> {
    await this.readRows()
    for (const { index, state } of await this.admin.constraints.list()) {
      if (state !== 'enforced') continue
      const owners = await this.owners(index)
      expect(owners).not.toEqual([])
      for (const { values, defaults } of owners) {
        const all = [...this.rows.values()].flatMap(row => values[index]?.({ ...defaults, ...row }) ?? [])
        expect(all, `the values of ${index}`).toEqual([...new Set(all)])
      }
      this.seen.add(`enforced ${index}`)
    }
  }
}

const keys = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5']
const [firstSeed, seeds] = [Number(process.env.SEED ?? 1), Number(process.env.SEEDS ?? 12)]

test('[UQ8] [UQ9] [UQ10] [UQ12] an enforced constraint has no duplicate, and only a missing function stops a writer', async () => {
  const seen = new Set<string>()
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const code = releases[seed % releases.length] as Release
    await deploy({ actors: [code.actor], replicas: seed % 2 ? undefined : 3 }, async deployment => {
      const run = new Run(deployment, seen, code, seededRandom(seed).next)
      for (let step = 0; step < 120; step++) {
        await run
          .step()
          .then(() => run.verify())
          .catch((cause: unknown) => {
            throw new Error(`seed ${seed}, step ${step}`, { cause })
          })
      }
    })
  }
  expect([...seen].sort()).toEqual([
    'enforced email',
    'enforced renamed',
    'enforced tag',
    'missing function',
    'violation of a declared constraint',
    'violation of a recorded constraint',
    'written',
  ])
}, 600_000)
