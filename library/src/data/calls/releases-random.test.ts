/** Random series of releases, compared with a model that migrates every actor at once. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, IncompleteResult, NewerState, range } from '../../index.ts'
import type { MigrationStep } from '../model/actors/steps.ts'
import { deploy } from '../queries/deployments.fixture.ts'

type State = Record<string, number>

/** A field keeps its position in a release. Its stored value is its model value times `scale`. */
interface Field {
  readonly name: string
  readonly scale: number
}

interface Release {
  readonly version: number
  readonly fields: readonly Field[]
  /** By the version that each one produces. */
  readonly migrations: Readonly<Record<number, MigrationStep>>
  readonly indexed: number
}

const defaultOf = (position: number) => 10 + position
const keys = ['a', 'b', 'c', 'd']

function define({ version, fields, migrations, indexed }: Release) {
  const { name } = fields[indexed] as Field
  return actor({
    type: 'things',
    version,
    state: (): State =>
      Object.fromEntries(fields.map((field, at) => [field.name, defaultOf(at) * field.scale])),
    migrations,
    index: { value: state => state[name] as number },
  })
}

function next(release: Release, kind: string, choice: number): Release {
  const { version, fields, migrations } = release
  const at = choice % fields.length
  if (kind === 'index') return { ...release, indexed: at }
  if (kind === 'version')
    return {
      ...release,
      version: version + 1,
      migrations: { ...migrations, [version + 1]: { from: [], to: [] } },
    }
  if (kind === 'add') {
    return { ...release, fields: [...fields, { name: `f${fields.length}`, scale: 1 }] }
  }
  const { name, scale } = fields[at] as Field
  const changed = kind === 'rename' ? { name: `${name}r`, scale } : { name, scale: 2 * scale }
  const run = (old: State): State => ({ [changed.name]: ((old[name] as number) * changed.scale) / scale })
  return {
    ...release,
    version: version + 1,
    fields: fields.with(at, changed),
    migrations: { ...migrations, [version + 1]: { from: [name], to: [changed.name], run } },
  }
}

const steps = fc.array(
  fc.record({
    kind: fc.constantFrom(
      'add',
      'add',
      'rename',
      'scale',
      'index',
      'version',
      'rollback',
      'forward',
      'write',
      'write',
      'write',
    ),
    member: fc.nat(2),
    key: fc.constantFrom(...keys),
    choice: fc.nat(20),
  }),
  { minLength: 10, maxLength: 25 },
)

test(
  '[SC1, SC2, SC6] every read equals that of the model, or fails with the cause',
  { timeout: 600_000 },
  () =>
    fc.assert(
      fc.asyncProperty(steps, plan =>
        deploy({ actors: [] }, async ({ members }) => {
          const releases: Release[] = [
            { version: 1, fields: [{ name: 'f0', scale: 1 }], migrations: {}, indexed: 0 },
          ]
          const running = new Map<Application, { release: Release; type: ReturnType<typeof define> }>()
          const model = new Map<string, { version: number; values: Map<number, number> }>()
          const start = async (app: Application, release: Release) => {
            const type = define(release)
            running.set(app, { release, type })
            // A restart has no earlier definition, whereas a reload rejects an unrelated one.
            app.wiring.registry.actors.clear()
            app.wiring.define([type])
            await app.wiring.checkInitialStates(() => undefined)
          }
          const verify = async (app: Application) => {
            const { release, type } = running.get(app) ?? expect.unreachable()
            const expected = [...model].sort().flatMap(([key, { version, values }]) => {
              const entries = release.fields.map(({ name, scale }, at) => [
                name,
                (values.get(at) ?? defaultOf(at)) * scale,
              ])
              return version > release.version ? [] : [{ key, state: Object.fromEntries(entries) as State }]
            })
            for (const key of model.keys()) {
              const { state } = expected.find(one => one.key === key) ?? {}
              if (state === undefined) await expect(app.read(type, key)).rejects.toThrow(NewerState)
              else expect(await app.get(type, key).get()).toMatchObject(state)
            }
            const { name } = release.fields[release.indexed] as Field
            const found = app.find(type, 'value', range({ gte: 0 }))
            if (expected.length < model.size) return expect(found).rejects.toThrow(IncompleteResult)
            expect(await found).toMatchObject(
              expected.toSorted((a, b) => (a.state[name] ?? 0) - (b.state[name] ?? 0)),
            )
          }

          for (const app of members) await start(app, releases[0] as Release)
          for (const key of keys) {
            const { type } = running.get(members[0]) ?? expect.unreachable()
            await members[0].get(type, key).create({})
            model.set(key, { version: 1, values: new Map() })
          }
          for (const [number, { kind, member, key, choice }] of plan.entries()) {
            const app = members[member] as Application
            const { release, type } = running.get(app) ?? expect.unreachable()
            const latest = releases.at(-1) as Release
            if (kind === 'write') {
              const row = model.get(key) ?? expect.unreachable()
              const at = choice % release.fields.length
              const { name, scale } = release.fields[at] as Field
              const write = app.get(type, key).update({ [name]: (100 + number) * scale })
              if (row.version > release.version) await expect(write).rejects.toThrow(NewerState)
              else
                await write.then(() =>
                  model.set(key, { version: release.version, values: row.values.set(at, 100 + number) }),
                )
            } else if (kind === 'rollback')
              await start(app, releases[releases.indexOf(release) - 1] ?? release)
            else if (kind === 'forward') await start(app, latest)
            else await start(app, releases[releases.push(next(latest, kind, choice)) - 1] as Release)
            for (const reader of members) await verify(reader)
          }
        }),
      ),
      { numRuns: 40 },
    ),
)
