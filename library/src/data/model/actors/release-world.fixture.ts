/**
 * A cluster in which releases start, write and read through the product's own functions, and an oracle that knows what each row
 * means. A read must show the last fact that any release has written for each field, in the types of the reader.
 */
import { recordedVersions, versionRecordOf } from '../../calls/version-record.ts'
import { encodeRecord } from '../values/tags.ts'
import type { Actor } from './definition.ts'
import { Draft } from './draft.ts'
import { EarlierDefaults, type VersionDefaults } from './earlier-defaults.ts'
import { initialStateOf } from './initial-state.ts'
import { loadVersions, versionsToRecord } from './recorded-defaults.ts'
import {
  define,
  edits,
  emptyFact,
  encode,
  type Fact,
  type Field,
  field,
  leaves,
  mapLeaves,
  otherKind,
  type Release,
} from './release-series.fixture.ts'
import { stateOf, type TreeRow } from './row.ts'
import { RowCheck } from './row-check.ts'
import { Invalid } from './schema.ts'
import { declaredBy } from './shapes.ts'
import { kindOf } from './state-types.ts'

type State = Record<string, unknown>
type Role = 'member' | 'client' | 'reader'

interface Process {
  readonly release: Release
  readonly actor: Actor
  readonly role: Role
}

interface Stored {
  readonly row: TreeRow
  readonly facts: Readonly<Record<string, Fact>>
  readonly writers: readonly Release[]
}

/** Each disables one safeguard, so that a test can show that the oracle needs it. */
export type Flaw = 'no listed pairs' | 'no recorded pairs' | 'no samples' | 'every definition is new'

export interface WorldOptions {
  readonly hasSchema: boolean
  readonly fields?: readonly Field[]
  /** The number of rows that a start has time for. */
  readonly scanLimit?: number
  readonly flaw?: Flaw
}

const clock = { now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }) as never }
const namesOf = ({ fields }: Release): string[] => fields.map(({ name }) => name)

/** Whether two releases come from different code for one step. */
function conflict(one: Release, other: Release): boolean {
  return one.lineage.some(a =>
    other.lineage.some(
      b => a.version === b.version && (a.from !== b.from || a.to !== b.to || a.text !== b.text),
    ),
  )
}

function hasType(one: Field, value: unknown): boolean {
  if (value === null || value === undefined) return one.presence !== 'required' && value === emptyFact(one)
  if (one.form !== 'scalar' && kindOf(value) !== (one.form === 'array' ? 'array' : 'object')) return false
  return leaves(one, value).every(leaf => typeof leaf === one.kind)
}

function wrongField({ fields }: Release, { facts }: Stored, state: State): Field | undefined {
  return fields.find(one => {
    const [value, fact] = [state[one.name], facts[one.id]]
    if (!hasType(one, value)) return true
    const isEmpty = value === null || value === undefined
    if (fact === undefined) return !isEmpty && leaves(one, value).some(leaf => Number(leaf) !== 0)
    if (fact === null || isEmpty) return !(fact === null && isEmpty)
    return JSON.stringify(leaves(one, value)) !== JSON.stringify(leaves(one, encode(one, fact)))
  })
}

export class World {
  /** A finding in parentheses is a limit that the manual states. */
  readonly found: string[] = []
  readonly log: string[] = []
  /** It ends at its first misread. */
  isOver = false
  readonly #options: WorldOptions
  #versions: readonly VersionDefaults[] = []
  #rows: readonly Stored[] = []
  #running: { current?: Process | undefined; previous?: Process | undefined; client?: Process | undefined } =
    {}
  readonly #started: Release[] = []
  /** The releases that have started since the cluster was created or restored. */
  #known = new Set<Release>()
  #backup: { versions: readonly VersionDefaults[]; rows: readonly Stored[]; known: Set<Release> } | undefined
  /** By name, the identity of each field. */
  readonly #ids = new Map<string, string>()
  /** The names that a release has omitted without adding another, or removed. */
  readonly #dropped = new Set<string>()
  /** The rows as the last start of a member has seen them. */
  #rowsAtStart: readonly Stored[] = []
  #wasRefutable = false
  /** As in development, each release starts after all other code has stopped. */
  #isAlone = false
  #next = 1

  constructor(options: WorldOptions) {
    const { hasSchema, fields = [field('a'), field('b', { presence: 'nullable' })] } = options
    this.#options = options
    this.#start({ fields, steps: [], lineage: [], removed: [], hasSchema, version: 1 }, 'member')
  }

  get #current(): Release {
    return (this.#running.current as Process).release
  }

  /** `at` selects a field, a row or a release. */
  readonly events: Readonly<Record<string, (at: number) => unknown>> = {
    ...Object.fromEntries(
      Object.entries(edits).map(([name, edit]) => [
        name,
        (at: number) => this.#edit(edit, this.#current, at),
      ]),
    ),
    // An edit of an earlier release, as on another branch, or after a rollback.
    ...Object.fromEntries(
      (['add', 'rename', 'retype', 'unitStep'] as const).map(name => [
        `${name}OnBranch`,
        (at: number) => this.#edit(edits[name], this.#started.at(-2 - (at >> 1)), at),
      ]),
    ),
    rollback: () => this.#start(this.#started.at(-2), 'member'),
    branch: at => this.#start(this.#started[at % this.#started.length], 'member'),
    restart: () => this.#start(this.#current, 'member'),
    client: at => this.#startPartial('client', at),
    reader: at => this.#startPartial('reader', at),
    clientWithField: at => this.#startPartial('client', at, field(`c${this.#next++}`)),
    renameInClient: () => {
      const { release } = this.#running.client ?? {}
      if (release?.fields[1])
        this.#start(edits.rename(release, release.fields[1], `c${this.#next++}`), 'client')
    },
    restartClient: () => this.#start(this.#running.client?.release, this.#running.client?.role ?? 'client'),
    create: () => this.#write(this.#running.current, -1),
    createEmpty: () => this.#write(this.#running.current, -1, 'empty'),
    createBad: () => this.#write(this.#running.current, -1, 'bad'),
    update: at => this.#write(this.#running.current, at % this.#rows.length),
    oldCreate: () => this.#write(this.#running.previous, -1),
    oldUpdate: at => this.#write(this.#running.previous, at % this.#rows.length),
    clientWrite: at => this.#write(this.#running.client, at % (this.#rows.length + 1)),
    alone: () => {
      this.#isAlone = true
      this.#running = { current: this.#running.current }
    },
    backup: () => {
      this.#backup = { versions: this.#versions, rows: this.#rows, known: new Set(this.#known) }
    },
    restore: () => {
      if (this.#backup === undefined) return
      const [release, before] = [
        this.#current,
        [this.#versions, this.#rows, this.#known, this.#running] as const,
      ]
      ;[this.#versions, this.#rows, this.#known, this.#running] = [
        this.#backup.versions,
        this.#backup.rows,
        new Set(this.#backup.known),
        {},
      ]
      this.#rowsAtStart = []
      this.#start(release, 'member')
      if (this.#running.current === undefined)
        [this.#versions, this.#rows, this.#known, this.#running] = before
    },
  }

  apply(name: string, at = 0): void {
    if (this.isOver) return
    this.log.push(at === 0 ? name : `${name}:${at}`)
    ;(this.events[name] as (at: number) => unknown)(at)
    for (const process of Object.values(this.#running))
      for (const stored of process === undefined ? [] : this.#rows) this.#verify(process as Process, stored)
  }

  #edit(edit: (typeof edits)[keyof typeof edits], base: Release | undefined, at: number): void {
    if (base !== undefined)
      this.#start(
        edit(base, base.fields[at % base.fields.length] as Field, `f${this.#next++}`) || undefined,
        'member',
      )
  }

  #startPartial(role: Role, at: number, own?: Field): void {
    const { fields } = this.#current
    const shared = fields[at % fields.length] as Field
    const removed = own === undefined ? [] : namesOf(this.#current).filter(name => name !== shared.name)
    this.#start({ ...this.#current, fields: own === undefined ? [shared] : [shared, own], removed }, role)
  }

  #start(release: Release | undefined, role: Role): void {
    if (release === undefined) return
    const { scanLimit = Number.POSITIVE_INFINITY, flaw } = this.#options
    const actor = { ...define(release), earlierDefaults: new EarlierDefaults() }
    const start = { actor, declared: declaredBy(actor, initialStateOf(actor)), isClient: role !== 'member' }
    const check = new RowCheck(start, { versions: this.#versions, constraints: [] })
    const seen = role === 'reader' ? [] : this.#rows.slice(0, scanLimit)
    const unreadable = seen.filter(({ row }) => attempt(() => check.visit('key', row)) instanceof Error)
    const others = this.#isAlone || this.#running.current === undefined ? [] : [this.#current]
    const isInUse = (version: number): boolean =>
      role !== 'reader' &&
      (seen.length < this.#rows.length ||
        others.some(other => other.version >= version && conflict(release, other)))
    const misfits = check.misfits(
      this.#rows.length > 0,
      check.changedSteps.filter(isInUse),
      role === 'reader',
    )
    if (
      misfits.length > 0 ||
      (unreadable.length > 0 && (check.isNew || flaw === 'every definition is new'))
    ) {
      this.#judgeRefusal(release, role, others)
      return
    }
    const withFlaw = (versions: readonly VersionDefaults[]) =>
      versions.map(({ history, ...entry }) =>
        history === undefined
          ? entry
          : { ...entry, history: { ...history, ...(flaw === 'no recorded pairs' && { pairs: [] }) } },
      )
    loadVersions(actor, withFlaw(check.versions))
    const recorded = versionsToRecord(this.#versions, {
      ...start,
      samples: flaw === 'no samples' ? [] : check.samples,
    })
    if (role !== 'reader')
      this.#versions = recordedVersions(
        null,
        JSON.parse(JSON.stringify(encodeRecord(versionRecordOf(withFlaw(recorded))))),
      )
    this.#noteStart({ release, actor, role })
  }

  #noteStart(process: Process): void {
    const { release, role } = process
    const before = this.#running.current?.release
    const hasNewName = namesOf(release).some(name => !this.#ids.has(name))
    for (const { name, id } of release.fields) this.#ids.set(name, id)
    this.#known.add(release)
    if (role !== 'member') {
      this.#running.client = process
      return
    }
    const omitted =
      before === undefined || hasNewName
        ? []
        : namesOf(before).filter(name => !namesOf(release).includes(name))
    for (const name of [...omitted, ...release.removed]) this.#dropped.add(name)
    // The evidence of an edit: one row is converted, and another one is as the last start has seen it.
    for (const step of release.steps) {
      const earlier = before?.steps.find(
        one => one.version === step.version && one.from === step.from && one.text !== step.text,
      )
      const isWitness = (stored: Stored): boolean => {
        const [input, version] = [(stored.row.state as State)[step.from], stored.row.form ?? 1]
        const results = [step, earlier].map(one => JSON.stringify(one && mapLeaves(input, one.convert)))
        return version === step.version - 1 && this.#rowsAtStart.includes(stored) && results[0] !== results[1]
      }
      const isConverted = this.#rows.some(({ row }) => (row.form ?? 1) >= step.version)
      if (earlier && isConverted && this.#rows.slice(0, this.#options.scanLimit).some(isWitness))
        this.#wasRefutable = true
    }
    this.#started.push(release)
    this.#rowsAtStart = this.#rows.slice(0, this.#options.scanLimit)
    this.#running = {
      ...this.#running,
      previous: this.#isAlone ? undefined : this.#running.current,
      current: process,
    }
  }

  #judgeRefusal(release: Release, role: Role, others: readonly Release[]): void {
    this.log.push('REFUSED')
    // A step that differs from another one of its version is a conflict, even if the values happen to agree.
    if ([...this.#started, ...others].some(other => conflict(release, other))) return
    if (this.#known.has(release) || role === 'reader') this.found.push('refused: code that has run')
    else if (this.#rows.length === 0) this.found.push('refused: without rows')
  }

  #write(process: Process | undefined, at: number, mode?: 'empty' | 'bad'): void {
    if (process === undefined || process.role === 'reader' || Number.isNaN(at)) return
    const { release, actor } = process
    const old = this.#rows[at]
    const draft = attempt(() => new Draft(actor, 'key', { row: old?.row, version: old ? 1 : 0 }, clock))
    if (draft instanceof Error) return
    const facts = release.fields.map(one =>
      mode === 'empty' && one.presence !== 'required' ? emptyFact(one) : this.#next++,
    )
    const values = release.fields.map((one, index) => [
      one.name,
      encode(mode === 'bad' && index === 0 ? { ...one, kind: otherKind(one) } : one, facts[index]),
    ])
    const error = attempt(() => draft.run({ name: 'set', args: Object.fromEntries(values) }))
    if (error instanceof Error) {
      if (mode !== 'bad' || !(error instanceof Invalid)) this.found.push(`refused: write (${error.message})`)
      return
    }
    if (draft.row === undefined) return
    const { pairs: _, ...unlisted } = draft.row
    const stored = {
      row: this.#options.flaw === 'no listed pairs' ? unlisted : draft.row,
      facts: {
        ...old?.facts,
        ...Object.fromEntries(release.fields.map(({ id }, index) => [id, facts[index]])),
      },
      writers: [...(old?.writers ?? []), release],
    }
    this.#rows = old ? this.#rows.with(at, stored) : [...this.#rows, stored]
    if (attempt(() => stateOf(actor, 'key/things', stored.row)) instanceof Error)
      this.found.push('unreadable: row of its own')
  }

  #verify({ release, actor }: Process, stored: Stored): void {
    const state = attempt(() => stateOf(actor, 'key/things', stored.row) as State)
    const wrong = state instanceof Error || this.isOver ? undefined : wrongField(release, stored, state)
    if (wrong === undefined) return
    this.isOver = true
    this.found.push(`misread: ${this.#causeOf(release, stored, wrong, (state as State)[wrong.name])}`)
  }

  #causeOf(release: Release, { writers }: Stored, wrong: Field, value: unknown): string {
    if (!hasType(wrong, value)) {
      if (release.hasSchema) return 'type'
      const isShown =
        wrong.presence === 'required' && value !== null && !(wrong.form === 'array' && Array.isArray(value))
      if (!isShown) return '(type that no default shows)'
      const lacksOnly =
        kindOf(value) === 'object' &&
        leaves(wrong, value).every(leaf => leaf === undefined || typeof leaf === wrong.kind)
      return lacksOnly ? '(missing nested field)' : 'type'
    }
    if (writers.some(writer => conflict(release, writer)))
      return this.#wasRefutable ? 'edited step' : '(step edited without evidence)'
    const isDropped = [...this.#ids].some(([name, id]) => id === wrong.id && this.#dropped.has(name))
    return isDropped ? '(rename across a removal)' : 'rename'
  }
}

function attempt<Result>(work: () => Result): Result | Error {
  try {
    return work()
  } catch (error) {
    return error as Error
  }
}

const weighted =
  'create create update update oldCreate oldUpdate createEmpty rollback rollback branch restart restartClient editStep'

/** Sixteen events that the seed selects. */
export function randomWorld(options: WorldOptions, seed: number): World {
  let state = Math.imul(seed, 2_654_435_761)
  const random = (bound: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((state / 2 ** 32) * bound)
  }
  const second = (
    [{ presence: 'nullable' }, { form: 'array' }, { form: 'nested', keys: ['x', 'y'] }, {}] as const
  )[random(4)]
  const world = new World({ ...options, fields: [field('a'), field('b', second)] })
  const names = [...Object.keys(world.events), ...weighted.split(' ')]
  for (let count = 0; count < 16; count++) world.apply(names[random(names.length)] as string, random(6))
  return world
}

/** The findings that the rules must prevent. */
export function violationsOf({ found }: World): string[] {
  return found.filter(finding => !finding.startsWith('misread: ('))
}
