/** Random releases of one actor type, and a model of what each one makes of a stored row. */
import type { Random } from '@synod/runtime/simulation'
import { z } from 'zod'
import { type Actor, actor, each, unique } from '../../index.ts'

export type State = Record<string, unknown>

export interface StoredRow {
  readonly version: number
  readonly state: State
}

/** A field keeps its role when a step renames it. `rank` changes its default, so no step names it. */
const defaults = { team: 'red', number: 0, tags: [], address: undefined, extra: 7, rank: 1 }
type Role = keyof typeof defaults

const values: Record<Role, readonly unknown[]> = {
  // The object has no encoding.
  team: ['red', 'Red', 'blue', '', 'a\0', '\ud800', null, null, 5, 'green', 'null', { isJunk: true }],
  number: [0, 1, 2, 4, -1.5, null, new Date(3), 2n, true],
  tags: [[], ['x'], ['x', 'y', 'x'], [null, 'z'], ['X'], null],
  address: [undefined, null, {}, { city: 'Oslo' }, { city: 'Bern' }, { city: new Date(1) }],
  extra: [7, 14, 3, null],
  rank: [1, 2, 3, null],
}

export interface Step {
  readonly version: number
  readonly role: Role
  readonly from: string
  /** Undefined if it removes the field. */
  readonly to: string | undefined
  readonly converts: boolean
}

export interface Index {
  readonly roles: readonly Role[]
  readonly isUnique: boolean
  /** For an index function, which has one role. */
  readonly method?: 'toString' | 'toLowerCase' | undefined
}

export interface Release {
  readonly change: string
  readonly version: number
  readonly names: Partial<Record<Role, string>>
  readonly rank: number | null
  /** The default of `rank` that the cluster has recorded first. A restore can change it. */
  recordedRank: number | null
  /** All steps up to its version. Its code has only those above `deletedUpTo`. */
  readonly steps: readonly Step[]
  readonly deletedUpTo: number
  readonly indexes: Readonly<Record<string, Index>>
}

export function firstRelease(random: Random): Release {
  const names = { team: 'team', number: 'number', tags: 'tags', address: 'address' }
  const indexes = { a: randomIndex(random, names), b: randomIndex(random, names) }
  return {
    change: 'first',
    version: 1,
    names,
    rank: 1,
    recordedRank: 1,
    steps: [],
    deletedUpTo: 0,
    indexes,
  }
}

function randomIndex(random: Random, names: Release['names']): Index {
  const isUnique = random.chance(0.4)
  if (random.chance(0.2))
    return { roles: ['team'], isUnique, method: random.pick(['toString', 'toLowerCase']) }
  const all = Object.keys(names) as Role[]
  // The fields that rows lack are the interesting ones.
  const role = () => random.pick([...all, ...all.slice(4), ...all.slice(4)])
  return { roles: [...new Set(random.chance(0.5) ? [role()] : [role(), role()])], isUnique }
}

export function nextRelease(random: Random, release: Release): Release {
  const { version, names, steps, deletedUpTo, indexes } = release
  const name = random.pick(['a', 'b', 'c'])
  const { [name]: index, ...others } = indexes
  const added = random.pick(['extra', 'rank'] as const)
  const changes: Record<string, () => Partial<Release>> = {
    field: () => ({ names: { ...names, [added]: names[added] ?? added } }),
    default: () => ({
      rank: random.pick([1, 2, 3, null]),
      names: { ...names, rank: 'rank' },
    }),
    version: () => ({ version: version + 1 }),
    step: () => withStep(random, release),
    deletedStep: () => ({
      deletedUpTo: steps.find(step => step.version > deletedUpTo)?.version ?? deletedUpTo,
    }),
    index: () => ({ indexes: { ...indexes, [name]: randomIndex(random, names) } }),
    constraint: () => ({ indexes: { ...indexes, a: { ...randomIndex(random, names), isUnique: true } } }),
    secondName: () => ({ indexes: { ...indexes, ...(index && { d: index }) } }),
    renamedIndex: () => ({ indexes: { ...others, ...(index && { [random.pick(['c', 'e'])]: index }) } }),
    removedIndex: () => ({ indexes: others }),
    unique: () => ({
      indexes: { ...others, ...(index && { [name]: { ...index, isUnique: !index.isUnique } }) },
    }),
  }
  const change = random.pick([...Object.keys(changes), 'step', 'step', 'index', 'constraint', 'default'])
  const next = { ...release, ...changes[change]?.(), change }
  return names.rank === undefined ? { ...next, recordedRank: next.rank } : next
}

export function withStep(random: Random, release: Release): Release {
  const role = random.pick((Object.keys(release.names) as Role[]).filter(one => one !== 'rank'))
  const { [role]: from = '', ...others } = release.names
  // A second rename reuses the first name.
  const renamed = from === role ? `${role}2` : role
  const to = role === 'extra' && random.chance(0.3) ? undefined : random.pick([from, renamed])
  const version = release.version + 1
  const step = { version, role, from, to, converts: to === from || random.chance(0.5) }
  const indexes = Object.entries(release.indexes).filter(([, { roles }]) => to || !roles.includes(role))
  return {
    ...release,
    change: 'step',
    version,
    names: to === undefined ? others : { ...release.names, [role]: to },
    steps: [...release.steps, step],
    indexes: Object.fromEntries(indexes),
  }
}

/** It can turn distinct values into duplicates. */
function converted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(converted)
  if (typeof value === 'string') return value.toLowerCase()
  return typeof value === 'number' ? 2 * value : value
}

function initialState({ names }: Release, rank: Release['rank']): State {
  const own = Object.entries(names).map(([role, name]) => [name, { ...defaults, rank }[role as Role]])
  return { ...Object.fromEntries(own), writes: 0 }
}

export function randomFields(random: Random, { names }: Release): State {
  const some = Object.entries(names).filter(() => random.chance(0.6))
  // `pick` cannot return undefined.
  const pickValue = (all: readonly unknown[]) => all[random.pick([...all.keys()])]
  return Object.fromEntries(some.map(([role, name]) => [name, pickValue(values[role as Role])]))
}

/** With `declaresDefaults`, the steps do not depend on the record, which a restore can have reset. */
export function define(release: Release, declaresDefaults: boolean): Actor {
  const steps = release.steps.filter(({ version }) => version > release.deletedUpTo)
  const migrations = steps.map(({ version, role, from, to, converts }) => [
    version,
    {
      from: [from],
      to: to === undefined ? [] : [to],
      ...(to && { run: (old: State) => ({ [to]: converts ? converted(old[from]) : old[from] }) }),
      ...(declaresDefaults && { defaults: { [from]: defaults[role] } }),
    },
  ])
  const emptySteps = Array.from({ length: release.version - 1 }, (_, at) => at + 2)
    .filter(version => !release.steps.some(step => step.version === version))
    .map(version => [version, { from: [], to: [] }])
  const indexes = Object.entries(release.indexes).map(([name, index]) => [name, declaration(release, index)])
  return actor({
    type: 'things',
    version: release.version,
    // The fields hold values of all types, so that the indexes must order them.
    schema: {
      state: z.object(
        Object.fromEntries(Object.values(release.names).map(name => [name, z.unknown().optional()])),
      ),
    },
    alwaysStore: true,
    state: () => initialState(release, release.rank),
    migrations: Object.fromEntries([...emptySteps, ...migrations]),
    index: Object.fromEntries(indexes),
    on: {
      set: (state: State, fields: State) => void Object.assign(state, fields),
      remove: (_: State, __: unknown, context: { deleteActor(): void }) => context.deleteActor(),
    },
  } as never) as unknown as Actor
}

function declaration({ names }: Release, { roles, isUnique, method }: Index): unknown {
  const fields = roles.map(role => (role === 'address' ? `${names.address}.city` : names[role]))
  const field = `state.${fields[0]}`
  const plain = method
    ? new Function('state', `return typeof ${field} === 'string' ? ${field}.${method}() : undefined`)
    : fields
  const index = roles.includes('tags') ? each(plain as never) : plain
  return isUnique ? unique(index as never) : index
}

export function withoutUndefined(state: State): State {
  return Object.fromEntries(Object.entries(state).filter(([, value]) => value !== undefined))
}

/** `history` has the steps of all releases. These are the ones between the row and the release that its code lacks. */
export function missingSteps(release: Release, row: StoredRow, history: readonly Step[]): Step[] {
  const [after, until] =
    row.version > release.version ? [release.version, row.version] : [row.version, release.deletedUpTo]
  return history.filter(({ version }) => version > after && version <= until)
}

export function isReadable(release: Release, row: StoredRow): boolean {
  return row.version <= release.version && missingSteps(release, row, release.steps).length === 0
}

/** For an unreadable row, the fields that no missing step names are still right. */
export function stateIn(release: Release, row?: StoredRow): State {
  let state = row?.state ?? {}
  for (const { version, role, from, to, converts } of row === undefined ? [] : release.steps) {
    if (version <= Math.max(row?.version ?? 0, release.deletedUpTo)) continue
    const { [from]: value = defaults[role], ...others } = state
    state = to === undefined ? others : { ...others, [to]: converts ? converted(value) : value }
  }
  const rank = row === undefined ? release.rank : release.recordedRank
  return withoutUndefined({ ...initialState(release, rank), ...withoutUndefined(state) })
}

/** [SC13] A process hides the field of another release if it was recorded before that process started, so reads are compared without it. */
export function ownFields({ names }: Release, state: State): State {
  const own = [...Object.values(names), 'writes']
  return Object.fromEntries(Object.entries(state).filter(([name]) => own.includes(name)))
}

/** The distinct values of a row in an index. Undefined if the release cannot know them. */
export function entriesOf(
  release: Release,
  { roles, method }: Index,
  row: StoredRow,
  history: readonly Step[],
): unknown[][] | undefined {
  const names = roles.map(role => release.names[role])
  const isNamed = ({ from, to }: Step) => names.includes(from) || (to !== undefined && names.includes(to))
  if (missingSteps(release, row, history).some(isNamed)) return undefined
  const state = stateIn(release, row)
  const own = names.map((name = '', at) =>
    roles[at] === 'address' ? (Object(state[name]).city ?? null) : (state[name] ?? null),
  )
  if (method) return typeof own[0] === 'string' ? [[own[0][method]()]] : []
  const at = roles.indexOf('tags')
  const entries = at < 0 ? [own] : [...new Set<unknown>(own[at] ?? [])].map(tag => own.with(at, tag))
  return entries.flat().some(isJunk) ? undefined : entries
}

export function isJunk(value: unknown): boolean {
  return Object(value).isJunk === true
}

export function compareValues(one: readonly unknown[], other: readonly unknown[]): number {
  const typeOf = (value: unknown) =>
    value === null ? -1 : ['boolean', 'object', 'bigint', 'number', 'string'].indexOf(typeof value)
  for (const [at, a] of (one as string[]).entries()) {
    const b = other[at] as string
    const order = typeOf(a) - typeOf(b) || Number(a > b) - Number(a < b)
    if (order !== 0) return order
  }
  return 0
}
