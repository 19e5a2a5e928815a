import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { collection, unique } from '../../index.ts'
import { profiles, start } from '../calls/profiles.fixture.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import type { DataCheck } from './check.ts'
import { DeploymentCheck } from './deployment.ts'
import type { DataProblem } from './problems.ts'
import { insert } from './releases.fixture.ts'

type Release = readonly [state: () => object, options?: object, stored?: Record<string, object>]

const on = { set: (state: object, fields: object) => void Object.assign(state, fields) }
const define = ([state, options]: Release) => profiles(state, { alwaysStore: true, on, ...options })

/** Deploys each release but the last one, which it checks. */
async function checkAfter(...releases: Release[]): Promise<DataCheck> {
  let result: DataCheck | undefined
  await deploy({ actors: [] }, async ({ members, connect }) => {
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

test('[MG2] a step that a start would refuse is a problem once its version is in use', async () => {
  const without = (...from: string[]) => ({ migrations: { 2: { from, to: [] } } })
  const [state, , stored = {}] = removed
  const edited: Release = [state, without('size', 'age')]
  expect(await findingsAfter(sized, [state, without('size'), stored], edited)).toEqual(['step: 1'])
  expect(await findingsAfter([sized[0]], [state, without('size')], edited)).toEqual(['step: 1'])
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
    constraints: [],
  })
  expect(effects).toMatchObject({ indexes: [{ name: 'size', change: 'unknown' }], rollbackObstacles: [] })
})

test('[MG2] actors that would pass a version without a step are a problem', async () => {
  const migrations = { 3: { from: ['phone'], to: [] } }
  expect(await findingsAfter(sized, [sized[0], { migrations }])).toEqual(['migration: 2'])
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
