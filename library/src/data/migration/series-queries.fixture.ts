/** Compares the reads of one process with the model. */
import type { Random } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { Application } from '../../application/application.ts'
import { IncompleteResult, isNull, range } from '../../index.ts'
import type { LooseActor } from '../queries/loose-types.fixture.ts'
import {
  compareValues,
  entriesOf,
  type Index,
  isReadable,
  ownFields,
  type Release,
  type State,
  type Step,
  type StoredRow,
  stateIn,
} from './series-model.fixture.ts'

export interface Running {
  readonly app: Application
  readonly release: Release
  readonly type: LooseActor
}

export interface Model {
  readonly random: Random
  readonly events: Set<string>
  readonly rows: ReadonlyMap<string, StoredRow>
  /** The steps that have produced the stored rows. */
  readonly history: readonly Step[]
  /** Also those of releases that were withdrawn. */
  readonly allSteps: readonly Step[]
  readonly recordedVersions: ReadonlySet<number>
}

export async function verifyReads(model: Model, reader: Running): Promise<void> {
  const { app, release, type } = reader
  for (const [key, row] of model.rows) {
    const read = app.read(type, key)
    if (isReadable(release, row))
      expect(ownFields(release, (await read).state)).toEqual(ownFields(release, stateIn(release, row)))
    else
      await expect(read).rejects.toThrow(row.version > release.version ? 'update its code' : 'needs the step')
  }
  for (const [name, index] of Object.entries(release.indexes)) {
    const stored = [...model.rows.values()].flatMap(row => entriesOf(release, index, row, []) ?? [])
    const nulls = index.method ? [] : [index.roles.map(() => null)]
    await verifyQuery(model, reader, name, undefined)
    await verifyQuery(model, reader, name, model.random.pick([...stored, ...nulls, index.roles.map(() => 1)]))
  }
}

function expectation(model: Model, release: Release, index: Index, value: unknown[] | undefined) {
  const rows = [...model.rows].sort(([a], [b]) => (a < b ? -1 : 1))
  const matches = rows
    .flatMap(([key, row]) =>
      (entriesOf(release, index, row, model.history) ?? []).map(entry => ({ key, row, entry })),
    )
    .filter(({ entry }) => value === undefined || compareValues(entry, value) === 0)
    .sort((a, b) => compareValues(a.entry, b.entry))
  const isTrusted = (row: StoredRow): boolean =>
    entriesOf(release, index, row, model.allSteps) !== undefined &&
    (isReadable(release, row) ||
      (!index.method && row.version > release.version && model.recordedVersions.has(row.version)))
  const areReadable = matches.every(({ row }) => isReadable(release, row))
  return {
    listed: matches.map(({ key, row }) => ({ key, state: ownFields(release, stateIn(release, row)) })),
    areReadable,
    isKnowable: rows.every(([, row]) => entriesOf(release, index, row, model.history) !== undefined),
    mustBeComplete: areReadable && rows.every(([, row]) => isTrusted(row)),
  }
}

/** Without `value`, it queries the whole index. */
async function verifyQuery(model: Model, reader: Running, name: string, value: unknown[] | undefined) {
  const { app, release, type } = reader
  const index = release.indexes[name] as Index
  const { listed, areReadable, isKnowable, mustBeComplete } = expectation(model, release, index, value)
  const elements = value?.map(element => element ?? isNull)
  const match = (elements === undefined ? range({}) : elements.length === 1 ? elements[0] : elements) as never
  const subject = `${name} ${JSON.stringify(index)} = ${value?.map(String)}`
  const plain = (page: readonly { key: string; state: object }[]) =>
    page.map(({ key, state }) => ({ key, state: ownFields(release, state as State) }))
  const inTransaction = model.random.chance(0.3)
  const finding = inTransaction
    ? app.transaction(async tx => ({ listed: plain(await tx.find(type, name, match)), unreadable: [] }))
    : app
        .find(type, name, match, { allowIncomplete: true })
        .then(page => ({ listed: plain(page), unreadable: page.unreadable }))
  const found = await finding.catch(error => {
    if (error instanceof IncompleteResult) return { listed: [], unreadable: error.unreadable }
    throw error
  })
  if (mustBeComplete) expect(found.unreadable, subject).toEqual([])
  if (found.unreadable.length > 0) model.events.add('an incomplete result')
  else {
    expect([isKnowable, areReadable, found.listed], subject).toEqual([true, true, listed])
    if ([...model.rows.values()].some(row => row.version > release.version))
      model.events.add('a complete result beside newer rows')
  }

  const counting = inTransaction
    ? app.transaction(tx => tx.count(type, name, match))
    : app.count(type, name, match)
  const count = await counting.catch((error: Error) => error)
  if (count instanceof Error && !mustBeComplete) expect(count.message).toContain('the count is unknown')
  else expect([isKnowable, count], subject).toEqual([true, listed.length])

  if (mustBeComplete) {
    const page = await app.find(type, name, match, { offset: 1, limit: 2, reverse: true })
    expect(plain(page), subject).toEqual(listed.toReversed().slice(1, 3))
  }
  if (value === undefined) return
  const taken = await app
    .transaction(async tx => (await tx.take(type, name, match))?.key)
    .catch((error: Error) => error)
  if (taken instanceof Error) expect(mustBeComplete, `${subject}: ${taken.message}`).toBe(false)
  else if (taken === undefined) expect([isKnowable, listed], subject).toEqual([true, []])
  else expect(listed, subject).toContainEqual(expect.objectContaining({ key: taken }))
}
