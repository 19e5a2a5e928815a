/** [SC5, SC14] Imports into a cluster whose members have started a series of releases, and SQLite copies of its rows. */
import { loadGroupStates } from '@synod/cluster/backup/group-states.ts'
import { versionRecordOf } from '@synod/library/data/calls/version-record.ts'
import { counter } from '@synod/library/data/model/actors/counter.ts'
import { type Actor, actor } from '@synod/library/data/model/actors/definition.ts'
import type { VersionDefaults } from '@synod/library/data/model/actors/earlier-defaults.ts'
import { compare, initialStateOf } from '@synod/library/data/model/actors/initial-state.ts'
import { withDefinition } from '@synod/library/data/model/actors/recorded-defaults.ts'
import { startOf } from '@synod/library/data/model/actors/recorded-type.ts'
import { encodeRecord } from '@synod/library/data/model/values/tags.ts'
import { describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { applicationBackupOf, streamOf, toArray } from '../export/export.fixture.ts'
import { exportLines } from '../export/ndjson.ts'
import { convert } from '../export/sqlite/convert.ts'
import { TemporaryCopy } from '../export/sqlite/copy.ts'
import { clusterWith, ndjson, staged } from './import.fixture.ts'

const release = (fields: object, more = {}) => actor({ type: 'users', state: () => fields, ...more }) as Actor
const Named = release({ name: '', age: 0 })
const Renamed = release({ fullName: '', age: 0 })
const Union = release({ age: 0 }, { schema: { state: z.object({ age: z.union([z.number(), z.string()]) }) } })
const Random = actor({ type: 'users', state: () => ({ age: 0, token: crypto.randomUUID() }) }) as Actor
const pairs = [['fullName', 'name']]

function recordsOf(releases: readonly Actor[]) {
  let versions: readonly VersionDefaults[] = []
  for (const one of releases) versions = withDefinition(versions, startOf(one, false))
  const last = releases.at(-1)
  return { versions, record: last && compare(last, initialStateOf(last), null, false).record }
}

function clusterAfter(releases: readonly Actor[]) {
  const { versions, record } = recordsOf(releases)
  return { ...clusterWith('app'), initialState: async () => record, defaults: async () => versions }
}

function backupAfter(releases: readonly Actor[], row: object) {
  const { versions, record } = recordsOf(releases)
  const rows = {
    '/~initial-state/users': encodeRecord(record as never),
    '/~versions/users': encodeRecord(versionRecordOf(versions)),
    '/~member-types': { last: [['users', 1]] },
    'a/users': row,
  }
  return loadGroupStates(streamOf(applicationBackupOf(rows)))
}

describe('plain rows', () => {
  const load = (fields: object, releases: readonly Actor[], module?: Actor) =>
    staged(ndjson([{ id: 'a', ...fields }]), { type: 'users', actor: module }, clusterAfter(releases))

  test.for<[RegExp, object, Actor[], Actor?]>([
    [/age is a string, but its default is a number.*add --module/, { age: '5' }, [Union]],
    [/it lacks token, whose default varies.*add --module/, { age: 5 }, [Random]],
    [
      /it lacks token, whose default varies.*differs from --module/,
      { age: 5 },
      [Random],
      release({ age: 0 }),
    ],
    [/age is a string.*differs from --module/, { age: '5' }, [release({ age: 0 })], release({ age: '' })],
    [/age is a string.*differs from --module/, { age: '5' }, [release({ age: 0 })], Union],
    [/it has name instead of fullName/, { name: 'Ann' }, [Named, Renamed], Named],
    [/--module declares fullName instead of name/, { age: 5 }, [Named], Renamed],
  ])('are rejected with %s', async ([message, fields, releases, module]) => {
    const { result, messages } = await load(fields, releases, module)
    expect([result, messages]).toEqual([undefined, expect.arrayContaining([expect.stringMatching(message)])])
  })

  test.for<[object, Actor[], Actor | undefined, object]>([
    [{ age: '5' }, [Union], Union, { state: { age: '5' } }],
    [{ age: null }, [Named], undefined, { state: { age: null } }],
    [{ age: 5 }, [Random], Random, { state: { age: 5, token: expect.any(String) } }],
    [{}, [Named], release({ name: '', age: 0, city: '' }), { state: { name: '', age: 0, city: '' } }],
    [{ fullName: 'Ann' }, [Named, Renamed], undefined, { state: { fullName: 'Ann' }, pairs }],
  ])('store %j (%#)', async ([fields, releases, module, row]) => {
    expect((await load(fields, releases, module)).values).toEqual({ 'a/users': row })
  })

  test('[SC9] get the current value of a counter that they omit', async () => {
    const credit = (initial: number) => release({ views: counter(0), credit: counter(initial) })
    const { staging } = await load({}, [credit(0)], credit(100))
    expect(staging.first(1)[0]?.actor?.counters).toEqual({ credit: 100 })
  })
})

describe('an export', () => {
  async function load(row: object, source: readonly Actor[], target: readonly Actor[], module?: Actor) {
    const lines = await toArray(exportLines(await backupAfter(source, row)))
    return staged(ndjson(lines), { actors: module && [module] }, clusterAfter(target))
  }
  const ann = { state: { name: 'Ann', age: 5 } }
  const listing = { state: { fullName: 'Ann', age: 5 }, pairs }
  const step = { from: ['name'], to: ['fullName'], run: ({ name }: { name: string }) => ({ fullName: name }) }
  const Migrated = release({ fullName: '', age: 0 }, { version: 2, migrations: { 2: step } })

  test.for<[RegExp, object, Actor[], Actor[]]>([
    [/age is a string.*add --module/, { state: { age: '5' } }, [Union], [Union]],
    [/age is a string/, { state: { name: '', age: '5' } }, [Named], [Migrated]],
    [/it lacks token/, { state: { age: 5 } }, [release({ age: 0 })], [Random]],
    [/it has name instead of fullName.*removed: \['name'\]/, ann, [Named], [Renamed]],
    [/it has name instead of fullName/, ann, [Named, Renamed], [Renamed]],
    [/it has fullName instead of name/, listing, [Named, Renamed], [Named]],
  ])('is rejected with %s (%#)', async ([message, row, source, target]) => {
    const { result, messages } = await load(row, source, target)
    expect([result, messages[0]]).toEqual([undefined, expect.stringMatching(message)])
  })

  test.for<[string, object, Actor[], Actor[], Actor?]>([
    ['its source', listing, [Named, Renamed], [Named, Renamed]],
    ['a new cluster with the same code', listing, [Named, Renamed], [Renamed]],
    ['a cluster with a step', ann, [Named], [Migrated]],
    [
      'a cluster that has removed a field',
      ann,
      [Named],
      [release({ city: '', age: 0 }, { removed: ['name'] })],
    ],
    ['a cluster with a union', { state: { age: '5' } }, [Union], [Union], Union],
  ])('keeps a row as it is, and no metadata, in %s', async ([, row, source, target, module]) => {
    const { values, messages } = await load(row, source, target, module)
    expect([values, messages]).toEqual([{ 'a/users': row }, []])
  })

  test('gives a row no default for a renamed field, and lists the pair for code that starts later', async () => {
    expect((await load(ann, [Named, Renamed], [])).values).toEqual({ 'a/users': { ...ann, pairs } })
  })
})

test.for<[string, Actor[], Actor?]>([
  ['it has name instead of fullName', [Named, Renamed]],
  ['it has name instead of fullName', [Named], Renamed],
  ['it lacks token', [Named, release({ age: 0 }), Random]],
  ['age is a number, but its default is a string', [Named], release({ name: '', age: '' })],
])('a SQLite copy reports that %s (%#)', async ([problem, releases, module]) => {
  async function copy(skipsUnreadable: boolean) {
    const temporary = new TemporaryCopy()
    onTestFinished(() => temporary.close())
    const backup = await backupAfter(releases, { state: { name: 'Ann', age: 5 } })
    await convert(backup, temporary.database, { actors: module && [module], skipsUnreadable })
    return temporary.database.prepare('select key, problem from _unreadable').all()
  }
  await expect(copy(false)).rejects.toThrow(problem)
  expect(await copy(true)).toEqual([{ key: 'a', problem: expect.stringContaining(problem) }])
})
