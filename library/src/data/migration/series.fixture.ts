/** A seeded series of deployments, rollbacks, restores, migrations and writes, by members and clients of any release. */
import { inspect, isDeepStrictEqual } from 'node:util'
import { isConstraintKey } from '@synod/actors'
import { type Random, seededRandom } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { Application } from '../../application/application.ts'
import { start, startUnscanned } from '../calls/profiles.fixture.ts'
import { keyspace } from '../model/actors/keys.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import { IncompatibleDefinition } from '../model/actors/unreadable.ts'
import { type Deployment, deploy } from '../queries/deployments.fixture.ts'
import type { LooseActor } from '../queries/loose-types.fixture.ts'
import { dump, storedRow } from './releases.fixture.ts'
import {
  compareValues,
  define,
  entriesOf,
  firstRelease,
  type Index,
  isJunk,
  isReadable,
  nextRelease,
  ownFields,
  type Release,
  randomFields,
  type State,
  type Step,
  type StoredRow,
  stateIn,
  withoutUndefined,
  withStep,
} from './series-model.fixture.ts'
import { type Model, type Running, verifyReads } from './series-queries.fixture.ts'

const keys = ['a', 'b', 'c/1', 'c/2', 'd']
const actionsPerSeries = 40
const oneLine = { breakLength: Number.POSITIVE_INFINITY }

interface Backup {
  readonly entries: readonly { readonly key: string; readonly value: unknown }[]
  readonly rows: ReadonlyMap<string, StoredRow>
  readonly releaseCount: number
  readonly recordedVersions: ReadonlySet<number>
  readonly recordedReleases: ReadonlySet<Release>
  readonly enforcedBy: ReadonlyMap<string, Release>
}

/** Resolves to the kinds of events that the series has had. */
export async function playSeries(seed: number, replicas?: number): Promise<ReadonlySet<string>> {
  const series = new Series(seededRandom(seed))
  try {
    while (!series.isOver) await deploy({ actors: [], replicas }, deployment => series.play(deployment))
  } catch (error) {
    if (error instanceof Error) error.message += `\nin seed ${seed}, after:\n${series.log.join('\n')}`
    throw error
  }
  return series.events
}

class Series implements Model {
  readonly random: Random
  readonly events = new Set<string>()
  readonly log: string[] = []
  rows = new Map<string, StoredRow>()
  recordedVersions = new Set<number>()
  #recordedReleases = new Set<Release>()
  /** For each enforced constraint, the release whose definition was checked. */
  #enforcedBy = new Map<string, Release>()
  readonly #releases: Release[]
  /** Also those that were withdrawn. */
  readonly #allReleases: Release[]
  #backup: Backup | undefined
  #isRestored = false
  #actions = 0
  #writes = 0
  /** The members, and then two clients. */
  #running: Running[] = []
  #deployment!: Deployment

  constructor(random: Random) {
    this.random = random
    this.#releases = [firstRelease(random)]
    this.#allReleases = [...this.#releases]
  }

  get isOver(): boolean {
    return this.#actions >= actionsPerSeries
  }

  get history(): readonly Step[] {
    return this.#latest.steps
  }

  get allSteps(): readonly Step[] {
    return this.#allReleases.flatMap(({ steps }) => steps)
  }

  get #latest(): Release {
    return this.#releases.at(-1) as Release
  }

  /** Returns early for a restore, which continues on a new cluster. */
  async play(deployment: Deployment): Promise<void> {
    const { random } = this
    this.#deployment = deployment
    this.#running = []
    if (this.#backup !== undefined) await this.#restore(this.#backup)
    const processes = Array.from({ length: deployment.members.length + 2 }, (_, at) => at)
    for (const at of processes) await this.#start(at, at === 0 ? this.#latest : this.#recentRelease())
    if (!this.#isRestored) for (const key of keys) await this.#write(random.pick(this.#running), key)
    const anyProcess = () => random.pick(this.#running)
    const write = () => this.#write(anyProcess(), random.pick(keys))
    const release = () => this.#release(nextRelease(random, this.#latest))
    const forward = () => this.#deploy(random.pick(processes), this.#latest)
    const actions = [
      ...[write, write, write, write, write, release, release, release, release, forward, forward],
      () => this.#deploy(random.pick(processes), this.#recentRelease()),
      () => this.#replaceStep(),
      () => this.#remove(anyProcess(), random.pick(keys)),
      () => this.#migrate(anyProcess()),
      () => this.#enforce(anyProcess()),
      () => this.#enforce(anyProcess()),
      () => this.#drop(),
      () => this.#takeBackup(),
    ]
    while (!this.isOver) {
      this.#actions += 1
      if (this.#backup !== undefined && !this.isOver && random.chance(0.04)) return
      await random.pick(actions)()
      const reader = anyProcess()
      this.log.push(`  ${this.#nameOf(reader)} reads`)
      await verifyReads(this, reader)
    }
  }

  #recentRelease(): Release {
    return this.random.pick(this.#releases.slice(-4))
  }

  #nameOf(running: Running): string {
    return `process ${this.#running.indexOf(running)} (release ${this.#releases.indexOf(running.release)})`
  }

  #define(release: Release): LooseActor {
    return define(release, this.#isRestored) as LooseActor
  }

  /** A release is refused only for a row that needs a deleted step. It then starts as if its scan had missed that row. */
  async #start(at: number, release: Release): Promise<Running> {
    const type = this.#define(release)
    const member = this.#deployment.members[at]
    const running = { app: member ?? this.#deployment.connect({ actors: [] }), release, type }
    this.log.push(`process ${at} starts release ${this.#releases.indexOf(release)}`)
    try {
      await start(running.app, type)
    } catch (error) {
      const hasCause = [...this.rows.values()].some(
        row => row.version <= release.version && !isReadable(release, row),
      )
      if (!(error instanceof IncompatibleDefinition) || !hasCause || this.#recordedReleases.has(release))
        throw error
      this.events.add('a refused start')
      await startUnscanned(running.app, type)
    }
    this.#running[at] = running
    if (member !== undefined) {
      this.recordedVersions.add(release.version)
      this.#recordedReleases.add(release)
    }
    await this.#verifyConstraints(running)
    return running
  }

  /** A release starts on a member, which records it. */
  #release(release: Release): Promise<void> {
    this.log.push(`release ${this.#releases.push(release) - 1}: ${JSON.stringify(release)}`)
    this.#allReleases.push(release)
    return this.#deploy(this.random.pick([...this.#deployment.members.keys()]), release)
  }

  async #deploy(at: number, release: Release): Promise<void> {
    const { problems } = await this.#deployment.members[0].check({ actors: [this.#define(release)] })
    const running = await this.#start(at, release)
    this.events.add(problems.length === 0 ? 'check passes' : 'check fails')
    if (problems.length > 0) return
    const unusable = [...this.rows].filter(
      ([, row]) =>
        !isReadable(release, row) ||
        Object.values(release.indexes).some(index => !entriesOf(release, index, row, this.history)),
    )
    expect(unusable, 'check has passed').toEqual([])
    if (this.random.chance(0.5)) await this.#write(running, this.random.pick(keys), true)
  }

  /** The latest release is rolled back, and returns with another step for the same version, which needs a type without rows. */
  async #replaceStep(): Promise<void> {
    const [previous, failed] = this.#releases.slice(-2)
    if (previous === undefined || failed?.change !== 'step') return
    if (![...this.rows.values()].every(row => isReadable(failed, row))) return
    const next = withStep(this.random, previous)
    const type = this.#define(failed)
    const app = this.#deployment.connect({ actors: [] })
    await start(app, type)
    for (const key of this.rows.keys()) await this.#remove({ app, release: failed, type }, key)
    for (const [at, { release }] of this.#running.entries())
      if (release === failed) await this.#start(at, previous)
    this.#releases.pop()
    this.#backup = undefined
    this.events.add('a replaced step')
    await this.#release(next)
  }

  async #write(writer: Running, key: string, hasPassedCheck = false): Promise<void> {
    const { app, release, type } = writer
    const fields = { ...this.#fieldsFor(release), writes: ++this.#writes }
    const before = this.rows.get(key)
    const row = {
      version: release.version,
      state: withoutUndefined({ ...stateIn(release, before), ...fields }),
    }
    const handle = app.get(type, key) as unknown as { set(fields: State): Promise<void> }
    const error = await handle.set(fields).catch((error: Error) => error)
    this.log.push(`${this.#nameOf(writer)} writes ${key} ${inspect(fields, oneLine)}: ${error ?? 'done'}`)
    if (error === undefined) {
      expect(before === undefined || isReadable(release, before), 'the row was readable').toBe(true)
      this.rows.set(key, row)
    } else if (error.name === 'UniqueViolation') {
      const others = [...this.rows].flatMap(([other, one]) => (other === key ? [] : [one]))
      // A writer checks a recorded constraint on the states that its own steps produce.
      const collides = (one: Release, index: Index) =>
        index.isUnique &&
        [one, release].some(code => others.some(other => this.#hasDuplicate(code, index, [row, other])))
      const isDuplicate = this.#allReleases.some(one =>
        Object.values(one.indexes).some(index => collides(one, index)),
      )
      expect(isDuplicate, 'the rejected value is a duplicate').toBe(true)
      this.events.add('a rejected duplicate')
    } else {
      const all = [...this.rows.values(), row]
      const hasCause =
        all.some(one => Object.values(one.state).some(isJunk)) ||
        (!hasPassedCheck &&
          (all.some(one => !isReadable(release, one)) || error.message.includes('drop-constraint')))
      if (!hasCause) throw error
    }
    expect(await this.#stored(key)).toEqual(this.rows.get(key))
    await this.#verifyConstraints(writer)
  }

  /** Often those of a stored row, so that the write tries to add duplicates. */
  #fieldsFor(release: Release): State {
    const readable = [...this.rows.values()].filter(row => isReadable(release, row))
    if (readable.length === 0 || this.random.chance(0.7)) return randomFields(this.random, release)
    return ownFields(release, stateIn(release, this.random.pick(readable)))
  }

  async #remove(writer: Running, key: string): Promise<void> {
    const { app, release, type } = writer
    const row = this.rows.get(key)
    if (row === undefined || !isReadable(release, row)) return
    this.log.push(`${this.#nameOf(writer)} removes ${key}`)
    await (app.get(type, key) as unknown as { remove(): Promise<void> }).remove()
    this.rows.delete(key)
  }

  async #stored(key: string): Promise<StoredRow | undefined> {
    const row = decodeRow((await storedRow(this.#deployment.members[0], key, 'things')) ?? undefined)
    return row && { version: row.form ?? 1, state: row.state as State }
  }

  async #migrate(running: Running): Promise<void> {
    const { app, release } = running
    const { problems } = await app.migrate({ force: true })
    this.log.push(`${this.#nameOf(running)} migrates: ${problems.map(({ kind }) => kind)}`)
    for (const [key, row] of this.rows) {
      const stored = await this.#stored(key)
      if (problems.length > 0 && isDeepStrictEqual(stored, row)) continue
      const migrated = { version: release.version, state: stateIn(release, row) }
      expect([isReadable(release, row), stored]).toEqual([true, migrated])
      if (row.version < release.version) this.events.add('a migrated row')
      this.rows.set(key, migrated)
    }
    await this.#verifyConstraints(running)
  }

  async #enforce(running: Running): Promise<void> {
    const { app, release, type } = running
    const rows = [...this.rows.values()]
    for (const [name, index] of Object.entries(release.indexes)) {
      if (!index.isUnique) continue
      const result = await app.constraints.enforce(type, name).catch((error: Error) => error)
      this.log.push(
        `${this.#nameOf(running)} enforces ${name}: ${result instanceof Error ? result : result.state}`,
      )
      if (result instanceof Error) {
        const steps = release.steps.filter(
          step => index.method !== undefined || index.roles.includes(step.role),
        )
        const canCheck = (row: StoredRow): boolean =>
          isReadable(release, row) &&
          steps.every(step => step.version <= row.version) &&
          Boolean(entriesOf(release, index, row, []))
        if (rows.every(canCheck)) throw result
      } else expect(result.state).toBe(this.#hasDuplicate(release, index, rows) ? 'pending' : 'enforced')
      this.#enforcedBy.delete(name)
      await this.#verifyConstraints(running)
    }
    if (this.#enforcedBy.size === 0) return
    for (const writer of this.#running) await this.#write(writer, this.random.pick(keys))
  }

  async #drop(): Promise<void> {
    const name = this.random.pick([...'abcde'])
    this.log.push(`drop ${name}`)
    await this.#deployment.members[0].constraints.drop({ type: 'things' }, name)
    this.#enforcedBy.delete(name)
  }

  /** `last` has acted last, so it has checked any constraint that was not enforced before. */
  async #verifyConstraints(last: Running): Promise<void> {
    const all = await this.#deployment.members[0].constraints.list()
    const enforced = all.filter(({ state }) => state === 'enforced')
    this.#enforcedBy = new Map(
      enforced.map(({ index }) => [index, this.#enforcedBy.get(index) ?? last.release]),
    )
    for (const [name, release] of this.#enforcedBy) {
      const hasDuplicate = this.#hasDuplicate(release, release.indexes[name] as Index, [
        ...this.rows.values(),
      ])
      expect(hasDuplicate, `the enforced constraint ${name} has a duplicate`).toBe(false)
      if (!last.release.indexes[name]?.isUnique) this.events.add('code without an enforced constraint')
    }
  }

  #hasDuplicate(release: Release, index: Index, rows: readonly StoredRow[]): boolean {
    const values = rows
      .flatMap(row => entriesOf(release, index, row, this.history) ?? [])
      .filter(value => !value.includes(null))
    return values.some((value, at) => values.slice(0, at).some(other => compareValues(value, other) === 0))
  }

  async #takeBackup(): Promise<void> {
    this.log.push('backup')
    this.#backup = {
      entries: (await dump(this.#deployment.members[0])) as Backup['entries'],
      rows: new Map(this.rows),
      releaseCount: this.#releases.length,
      recordedVersions: new Set(this.recordedVersions),
      recordedReleases: new Set(this.#recordedReleases),
      enforcedBy: new Map(this.#enforcedBy),
    }
  }

  /** The code stays newer than the data and its records, but keeps the steps that they need. */
  async #restore({
    entries,
    rows,
    releaseCount,
    recordedVersions,
    recordedReleases,
    enforcedBy,
  }: Backup): Promise<void> {
    this.log.push('restore')
    this.events.add('a restore')
    const end = this.#releases.findIndex(({ change }, at) => at >= releaseCount && change === 'deletedStep')
    if (end >= 0) this.#releases.length = end
    this.rows = new Map(rows)
    this.recordedVersions = new Set(recordedVersions)
    this.#recordedReleases = new Set(recordedReleases)
    if (![...recordedReleases].some(({ names }) => names.rank !== undefined))
      for (const release of this.#allReleases) release.recordedRank = this.#latest.rank
    this.#enforcedBy = new Map(enforcedBy)
    this.#isRestored = true
    await putAll(this.#deployment.members[0], entries)
  }
}

/** The record of constraints comes last, because it rejects raw writes. */
async function putAll({ wiring: { calls, store } }: Application, entries: Backup['entries']): Promise<void> {
  const ordered = entries.toSorted((a, b) => Number(isConstraintKey(a.key)) - Number(isConstraintKey(b.key)))
  for (const { key, value } of ordered)
    await calls.unrecorded(caller =>
      store.commit([{ op: 'put', keyspace, key, value: value as never }], caller),
    )
}
