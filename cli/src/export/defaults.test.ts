import { loadGroupStates } from '@synod/cluster/backup/group-states.ts'
import { actor } from '@synod/library'
import { encodeRecord } from '@synod/library/data/model/values/tags.ts'
import { expect, test } from 'vitest'
import { clusterWith, staged } from '../import/import.fixture.ts'
import { recordedDefaults } from './defaults.ts'
import { applicationBackupOf, streamOf, toArray } from './export.fixture.ts'
import { exportLines } from './ndjson.ts'
import { convert } from './sqlite/convert.ts'
import { TemporaryCopy } from './sqlite/copy.ts'

const fields = { name: '', isPrivate: true, since: new Date(0) }
const backup = () =>
  loadGroupStates(
    streamOf(
      applicationBackupOf({
        '/~initial-state/profiles': { version: 2, latest: { fields: { visibility: '' }, counters: {} } },
        '/~versions/profiles': encodeRecord({
          versions: [{ version: 1, fields, excluded: [], coversEarlier: true }],
        }),
        'ann/profiles': { state: { name: 'Ann' } },
      }),
    ),
  )

test.each([
  [1, { state: { name: 'Ann' } }],
  [
    2,
    expect.objectContaining({
      state: { name: 'Ann', isPrivate: true, since: { $date: '1970-01-01T00:00:00.000Z' } },
    }),
  ],
])('an import into version %i keeps the state that the source showed', async (version, row) => {
  const text = (await toArray(exportLines(await backup()))).map(line => `${JSON.stringify(line)}\n`).join('')
  const initialState = async () => ({ version, latest: { fields: {}, counters: {} } }) as never
  const { values } = await staged(text, {}, { ...clusterWith('app'), initialState })
  expect(values).toEqual({ 'ann/profiles': row })
})

test('an import into the source leaves the rows as they are', async () => {
  const text = (await toArray(exportLines(await backup()))).map(line => `${JSON.stringify(line)}\n`).join('')
  const defaults = async () => recordedDefaults(await backup()).profiles ?? []
  const { values } = await staged(text, {}, { ...clusterWith('app'), defaults })
  expect(values).toEqual({ 'ann/profiles': { state: { name: 'Ann' } } })
})

test('[SC1] a SQLite export migrates with the recorded defaults', async ({ onTestFinished }) => {
  const Profile = actor({
    type: 'profiles',
    version: 2,
    state: () => ({ visibility: '' }),
    migrations: {
      2: {
        from: ['isPrivate'],
        to: ['visibility'],
        run: ({ isPrivate }) => ({ visibility: isPrivate ? 'private' : 'public' }),
      },
    },
  })
  const copy = new TemporaryCopy()
  onTestFinished(() => copy.close())
  await convert(await backup(), copy.database, { actors: [Profile as never] })
  expect(copy.database.prepare('select visibility from profiles').pluck().all()).toEqual(['private'])
})

const withChangedDefault = () =>
  loadGroupStates(
    streamOf(
      applicationBackupOf({
        '/~initial-state/profiles': { version: 1, latest: { fields: { isPrivate: false }, counters: {} } },
        '/~versions/profiles': {
          versions: [{ version: 1, fields: { isPrivate: true }, excluded: [], coversEarlier: true }],
        },
        'ann/profiles': { state: {} },
      }),
    ),
  )

test.for(
  [undefined, [actor({ type: 'profiles', state: () => ({ isPrivate: false }) })]].map(actors => ({ actors })),
)(
  '[SC9] a SQLite export has the kept default, with and without a definition (%#)',
  async ({ actors }, { onTestFinished }) => {
    const copy = new TemporaryCopy()
    onTestFinished(() => copy.close())
    await convert(await withChangedDefault(), copy.database, { actors: actors as never })
    expect(copy.database.prepare('select isPrivate from profiles').pluck().all()).toEqual([1])
  },
)

test('[SC9] an import stores the kept default if the target has another one', async () => {
  const lines = await toArray(exportLines(await withChangedDefault()))
  const target = {
    ...clusterWith('app'),
    initialState: async () => ({ version: 1, latest: { fields: {}, counters: {} } }) as never,
    defaults: async () => [{ version: 1, fields: { isPrivate: false }, excluded: [], coversEarlier: true }],
  }
  const { values } = await staged(lines.map(line => `${JSON.stringify(line)}\n`).join(''), {}, target)
  expect(values).toEqual({ 'ann/profiles': { state: { isPrivate: true } } })
})
