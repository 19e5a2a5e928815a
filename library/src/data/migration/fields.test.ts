import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import type { Application } from '../../application/application.ts'
import { type Collection, collection, unique } from '../../index.ts'
import { profiles, start } from '../calls/profiles.fixture.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import type { DataCheck } from './check.ts'
import { DeploymentCheck } from './deployment.ts'
import type { DataProblem } from './problems.ts'
import { insert } from './releases.fixture.ts'

type Release = readonly [state: () => object, options?: object, stored?: Record<string, object>]

const on = { set: (state: object, fields: object) => void Object.assign(state, fields) }
const define = ([state, options]: Release) => profiles(state, { alwaysStore: true, on, ...options })

let nowMs = () => 0

/** Deploys each release but the last one, which it checks. */
async function checkAfter(...releases: Release[]): Promise<DataCheck> {
  let result: DataCheck | undefined
  await deploy({ actors: [] }, async ({ members, connect, environment }) => {
    nowMs = () => Math.floor(environment.nowMs())
    for (const release of releases.slice(0, -1)) {
      const type = define(release)
      for (const member of members) await start(member as Application, type)
      await insert(members[0], type, release[2] ?? {})
    }
    result = await connect({ actors: [] }).check({ actors: [define(releases.at(-1) as Release)] })
  })
  return result as DataCheck
}

const lines = (findings: readonly DataProblem[] = [], prefix = '') =>
  findings.map(({ kind, name, count }) => `${prefix}${[kind, name].join(' ').trim()}: ${count}`)

async function findingsAfter(...releases: Release[]): Promise<string[]> {
  const { problems, notes } = await checkAfter(...releases)
  return [...lines(problems), ...lines(notes, 'note ')]
}

const sized: Release = [() => ({ name: '', size: 'S' }), {}, { ann: { size: 'L' }, bob: { size: 'M' } }]
const removed: Release = [() => ({ name: '' }), { removed: ['size', 'box', 'log'] }, { cem: { name: 'Cem' } }]
const numeric = () => ({ name: '', size: 0 })

describe('[MG15] undeclared fields', () => {
  test('a removed field is a problem, unless it is hidden or deleted', async () => {
    expect(await findingsAfter(sized, [removed[0]])).toEqual(['definition: 1'])
    expect(await findingsAfter(sized, removed)).toEqual([])
    expect(
      await findingsAfter(sized, [removed[0], { migrations: { 2: { from: ['size'], to: [] } } }]),
    ).toEqual([])
  })

  test('a hidden collection is listed, because its entries remain', async () => {
    const log: Release = [
      () => ({ name: '', log: collection() }),
      { on: { set: (own: { log: Collection<number> }) => void own.log.append(1) } },
      { ann: {} },
    ]
    expect(await findingsAfter(log, log)).toEqual([])
    expect(await findingsAfter(log, removed)).toEqual(['note undeclared log: 1'])
  })

  test('the keys of a map are limited', async () => {
    const maps = Object.fromEntries(numbered('a', 100).map(key => [key, { [key]: 1, [`${key}x`]: 1 }]))
    const { notes = [] } = await checkAfter([removed[0], {}, maps], [removed[0]])
    expect(lines(notes).slice(20)).toEqual(['undeclared *: 90'])
    expect(notes[0]?.examples[0]?.message).toMatch(/migrations: { 2: { from: \['a\w+'\], to: \[\] } }/)
  })

  test('a field that the schema knows, one without an initial value, and an empty map are declared', async () => {
    const state = () => ({ nick: undefined, scores: {}, box: { w: 0 } })
    const schema = { state: z.object({ age: z.number().optional() }) }
    const stored = { ann: { nick: 'A', age: 3, scores: { x: 1 }, box: { w: 1, h: 1 } } }
    expect(await findingsAfter([state, {}, stored], [state, { schema }])).toEqual([
      'note undeclared box.h: 1',
    ])
  })
})

describe('[MG16] values of another type', () => {
  test.each<[string, Release[], string[]]>([
    ['a name is used again', [sized, removed, [numeric]], ['fieldType size: 2', 'definition: 1']],
    [
      'a revision does not hide that',
      [sized, removed, [numeric, { initialStateRevision: 2 }]],
      ['fieldType size: 2', 'definition: 1'],
    ],
    ['the new default is null', [sized, removed, [() => ({ name: '', size: null })]], ['reused size: 2']],
    ['the type changes', [sized, [numeric]], ['fieldType size: 2', 'definition: 1']],
    [
      'a new version has no step for it',
      [sized, [numeric, { migrations: { 2: { from: [], to: [] } } }]],
      ['fieldType size: 2', 'definition: 1'],
    ],
    [
      'a step misses one value',
      [
        sized,
        [
          numeric,
          {
            migrations: {
              2: {
                from: ['size'],
                to: ['size'],
                run: (old: { size: string }) => ({ size: old.size === 'M' ? old.size : 1 }),
              },
            },
          },
        ],
      ],
      ['fieldType size: 1'],
    ],
    [
      'a step returns another type for a new field',
      [
        sized,
        [
          () => ({ name: '', fit: 0 }),
          {
            migrations: {
              2: { from: ['size'], to: ['fit'], run: (old: { size: string }) => ({ fit: old.size }) },
            },
          },
        ],
      ],
      ['fieldType fit: 2'],
    ],
    [
      'an object comes back with other fields',
      [
        [() => ({ name: '', box: { w: 0 } }), {}, { ann: { name: 'Ann' } }],
        removed,
        [() => ({ name: '', box: { w: 0, h: 0 } })],
      ],
      ['missingField box.h: 2', 'definition: 1', 'note reused box: 1'],
    ],
    [
      'a nested default was null',
      [
        [() => ({ box: { due: null } }), {}, { ann: { box: { due: 'today' } }, bob: { box: { due: null } } }],
        [() => ({ box: { due: new Date(0) } })],
      ],
      ['fieldType box.due: 1', 'definition: 1', 'note fieldType box.due: 1'],
    ],
  ])('it is a problem if %s', async (_, releases, expected) => {
    expect(await findingsAfter(...releases)).toEqual(expected)
  })

  const union: Release = [sized[0], {}, { ann: { size: 1 }, bob: { size: null } }]
  const schema = { state: z.object({ size: z.union([z.string(), z.number()]) }) }

  test.each<[string, Release[], string[]]>([
    [
      'the declaration is unchanged',
      [union, [() => ({ name: '', size: 'M', age: 0 })]],
      ['note fieldType size: 1'],
    ],
    [
      'a rolled back release returns',
      [union, removed, union],
      ['note fieldType size: 1', 'note reused size: 1'],
    ],
    [
      'a union is renamed',
      [
        union,
        [
          () => ({ name: '', fit: 'S' }),
          {
            migrations: {
              2: { from: ['size'], to: ['fit'], run: ({ size }: Record<string, unknown>) => ({ fit: size }) },
            },
          },
        ],
      ],
      ['note fieldType fit: 1'],
    ],
    [
      'the release runs again after a rollback',
      [union, [removed[0], { migrations: { 2: { from: ['size'], to: [] } } }], [sized[0]], union],
      ['note fieldType size: 1'],
    ],
    ['the field becomes nullable', [sized, [() => ({ name: '', size: null })]], []],
    [
      'the schema allows both types',
      [sized, [numeric, { schema, migrations: { 2: { from: ['size'], to: ['size'], run: Object } } }]],
      [],
    ],
    [
      'a step removes the old values',
      [sized, removed, [numeric, { migrations: { 2: { from: ['size'], to: [] } } }]],
      ['note reset size: 2'],
    ],
  ])('it is no problem if %s', async (_, releases, expected) => {
    expect(await findingsAfter(...releases)).toEqual(expected)
  })
})

test('[MG17] a stored value that a step resets is listed', async () => {
  const stored: Release = [sized[0], {}, { ...sized[2], cem: { name: 'Cem' } }]
  const after = (run: unknown) =>
    findingsAfter(stored, [sized[0], { migrations: { 2: { from: ['size'], to: ['size'], run } } }])
  expect(await after(() => ({ size: 'S' }))).toEqual(['note reset size: 2'])
  expect(await after((old: object) => old)).toEqual([])
})

test('[MG23] an edited index function is a problem until it declares the change', async () => {
  const byName = (fold: (name: string) => string | undefined, more = {}) => ({
    index: { name: ({ name }: { name: string }) => fold(name) },
    ...more,
  })
  const stored = Object.fromEntries(
    [...numbered('a', 1_100), 'Z'].map(name => [name.toLowerCase(), { name }]),
  )
  const after = (options: object) =>
    findingsAfter([sized[0], byName(name => name), stored], [sized[0], options])
  const lower = (name: string) => name.toLowerCase()
  expect(await after(byName(String))).toEqual([])
  expect(await after(byName(lower))).toEqual(['index name: 1'])
  expect(await after(byName(lower, { indexVersions: { name: 2 } }))).toEqual([])
})

test('[MG18] actors that would get another value on each read are counted', async () => {
  const copy = { migrations: { 2: { from: [], to: [] } } }
  for (const value of [() => Math.random(), () => new Date(nowMs())]) {
    const state = () => ({ ...sized[0](), since: value() })
    expect(await findingsAfter(sized, [state, copy])).toEqual(['definition: 1', 'varying since: 2'])
    expect(await findingsAfter(sized, [state, { initialStateRevision: 2 }])).toEqual([
      'note varying since: 2',
    ])
    const always: Release = [state, { alwaysStore: false }, sized[2] as never]
    expect(await findingsAfter(always, always)).toEqual([])
  }
  const migrations = { 2: { from: [], to: ['id'], run: () => ({ id: Math.random() }) } }
  expect(await findingsAfter(sized, [() => ({ ...sized[0](), id: 0 }), { migrations }])).toEqual([
    'varying id: 2',
  ])
})

test('[MG19] a new nested field that a migration does not add is counted', async () => {
  const before: Release = [
    () => ({ site: { path: '' } }),
    {},
    { ann: { site: { path: '/' } }, bob: { site: {} } },
  ]
  const state = () => ({ site: { path: '', host: '' } })
  const after = (run: unknown, more = {}) =>
    findingsAfter(before, [state, { migrations: { 2: { from: ['site'], to: ['site'], run } }, ...more }])
  expect(await after((old: object) => old)).toEqual(['missingField site.host: 2'])
  expect(await after((old: object) => old, { initialStateRevision: 2 })).toEqual([])
  expect(await after((old: { site: object }) => ({ site: { ...old.site, host: '' } }))).toEqual([])
})

test('[MG2] a step that a start would refuse is a problem, unless the type has no rows', async () => {
  const without = (...from: string[]) => ({ migrations: { 2: { from, to: [] } } })
  const [state, , stored = {}] = removed
  const edited: Release = [state, without('size', 'age')]
  expect(await findingsAfter(sized, [state, without('size'), stored], edited)).toEqual(['step: 1'])
  expect(await findingsAfter([sized[0]], [state, without('size')], edited)).toEqual([])
  expect(await findingsAfter(sized, [state, without('size', 'age'), stored], edited)).toEqual([])
})

test('[MG21] the deletion of a finished step rebuilds the index of its field', async () => {
  const index = { size: 'size' }
  const migrations = { 2: { from: ['size'], to: ['size'], run: Object } }
  expect(
    await checkAfter([sized[0], { index, migrations }, sized[2] ?? {}], [sized[0], { index, version: 2 }]),
  ).toMatchObject({
    problems: [],
    deployment: [{ indexes: [{ name: 'size', change: 'rebuilt' }], rollbackObstacles: [] }],
  })
})

test('[MG21] a new constraint prevents a rollback if other code cannot check it', async () => {
  const migrations = { 2: { from: ['size'], to: ['size'], run: Object } }
  const index = {
    name: unique('name'),
    size: unique('size'),
    own: unique(({ name }: { name: string }) => name),
  }
  const obstacles = async (before: object) =>
    (await checkAfter([sized[0], { migrations, index: before }], [sized[0], { migrations, index }]))
      .deployment?.[0]?.rollbackObstacles
  expect(await obstacles({})).toEqual(
    ['size', 'own'].map(name => expect.stringContaining(`drop-constraint profiles ${name}`)),
  )
  expect(await obstacles(index)).toEqual([])
})

test('[MG21] it says which indexes are built, and what prevents a rollback', async () => {
  type State = { name: string }
  const index = { name: 'name', size: 'size', lower: ({ name }: State) => name.toLowerCase() }
  const state =
    (size = 'S') =>
    () => ({ name: '', size, log: [] })
  const after = async (...releases: Release[]) => {
    const [effects] = (await checkAfter(...releases)).deployment ?? []
    return [
      ...(effects?.indexes ?? []).map(({ name, change }) => `${name} ${change}`),
      ...(effects?.rollbackObstacles ?? []),
    ]
  }
  const running: Release = [state(), { index }, { ann: { name: 'Ann' } }]
  const { name, ...others } = index
  expect(
    await after(running, [state('M'), { index: { ...others, renamed: unique('name' as never) } }]),
  ).toEqual([])
  expect(await after(removed, running, [state('M'), { index }])).toEqual(['size rebuilt'])
  expect(
    await after(running, [
      state(),
      {
        index: { name, lower: (user: State) => user.name, both: ['name', 'size'] },
        indexVersions: { lower: 2 },
      },
    ]),
  ).toEqual(['lower rebuilt', 'both built'])
  const migrations = { 2: { from: ['size'], to: ['size'], run: (old: object) => old } }
  expect(await after(running, [state(), { index, migrations }])).toEqual([
    'size rebuilt',
    'lower rebuilt',
    expect.stringContaining('code of version 1 cannot read'),
  ])
  expect(await after([state()], [() => ({ ...state()(), log: collection() })])).toEqual([
    expect.stringContaining('log as an array'),
  ])
})

test('[MG3] null is no duplicate', async () => {
  const stored = { ann: { name: 'A' }, bob: { name: 'B' }, cem: { mail: 'c' }, dee: { mail: 'c' } }
  const state = () => ({ name: '', mail: null })
  expect(await findingsAfter([state, {}, stored], [state, { index: { mail: unique('mail') } }])).toEqual([
    'duplicate mail: 1',
  ])
})

test('[MG21] the indexes of a member that does not respond are unknown', () => {
  const type = define([sized[0], { index: { size: 'size' } }])
  const effects = new DeploymentCheck(type).effects(new Map([['n1', undefined]]), {
    versions: [],
    revision: 1,
    constraints: [],
  })
  expect(effects).toMatchObject({ indexes: [{ name: 'size', change: 'unknown' }], rollbackObstacles: [] })
})

test('[MG17] a declared field that a step only reads is a problem', async () => {
  const state = () => ({ ...sized[0](), lower: '' })
  const run = ({ size }: { size: string }) => ({ lower: size.toLowerCase() })
  const step = { from: ['size'], to: ['lower'], run }
  const after = (migrations: object) => findingsAfter(sized, [state, { migrations }])
  expect(await after({ 2: step })).toEqual(['reset size: 2', 'step: 1'])
  expect(await after({ 2: step, 3: { from: ['size'], to: [] } })).toEqual(['note reset size: 2'])
  const keeping = {
    ...step,
    to: ['size', 'lower'],
    run: (old: { size: string }) => ({ ...old, ...run(old) }),
  }
  expect(await after({ 2: keeping })).toEqual([])
})

test('[MG18] a varying default stays a problem if its field is indexed', async () => {
  const state = () => ({ ...sized[0](), token: Math.random() })
  const options = { initialStateRevision: 2, index: { token: 'token' } }
  expect(await findingsAfter(sized, [state, options])).toEqual(['varying token: 2'])
})

test('[MG2] actors that would pass a version without a step are a problem', async () => {
  const migrations = { 3: { from: ['phone'], to: [] } }
  expect(await findingsAfter(sized, [sized[0], { migrations }])).toEqual(['migration: 2', 'step: 1'])
})

test('[AP82] a step that would convert the state of unstored actors is compared with the new initial state', async () => {
  const migrations = {
    2: {
      from: ['credit'],
      to: ['cents'],
      run: ({ credit }: { credit: number }) => ({ cents: 100 * credit }),
    },
  }
  const after = (cents: number) =>
    checkAfter(
      [() => ({ credit: 100 }), { alwaysStore: false }],
      [() => ({ cents }), { alwaysStore: false, migrations }],
    )
  expect(JSON.stringify((await after(0)).problems)).toContain('cents from 10000 to 0')
  expect((await after(10_000)).problems).toEqual([])
})
