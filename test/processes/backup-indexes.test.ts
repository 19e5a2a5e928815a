/** The indexes in the backups of a real application. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { valuesIn } from '@synod/actors'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { rangesIn } from '../../cluster/src/backup/catalog.ts'
import { readBackup } from '../../cluster/src/backup/file.ts'
import { actor, type Joined, type JoinOptions, join } from '../../library/src/index.ts'

const folder = mkdtempSync(resolve(tmpdir(), 'synod-backup-indexes-'))
const backups = resolve(folder, 'backups')
const evaluated = new Set<number>()
const plain = {
  type: 'accounts',
  state: () => ({ branch: -1, note: '' }),
  on: {
    set(account: { branch: number; note: string }, branch: number) {
      Object.assign(account, { branch, note: `branch ${branch}` })
    },
  },
}
const Account = actor({
  ...plain,
  indexIds: { branch: 'branch' },
  index: {
    branch(account) {
      evaluated.add(account.branch)
      return account.branch
    },
  },
})
const keys = Array.from({ length: 900 }, (_, at) => `${['acme', 'globex', 'initech'][at % 3]}/${at}`)

async function withApp(data: string, options: Partial<JoinOptions>, use: (app: Joined) => Promise<unknown>) {
  const app = await join({ actors: [Account], data: resolve(folder, data), deadlineMs: 60_000, ...options })
  await app.ready.then(() => use(app)).finally(() => app.leave())
}

async function expectChanges(app: Joined) {
  expect(await app.find(Account, 'branch', 0)).toEqual([])
  expect(await app.find(Account, 'branch', 1)).toEqual([])
  expect(await app.find(Account, 'branch', 2)).toHaveLength(1)
  expect(await app.find(Account, 'branch', 1_000)).toHaveLength(2)
  expect(await app.list(Account, '', { limit: 1_000 })).toHaveLength(601)
}

beforeAll(async () => {
  await withApp('first', {}, app => Promise.all(keys.map((key, at) => app.get(Account, key).set(at))))
  await withApp('first', { backup: { folder: backups, momentsMs: 1_000 } }, async app => {
    await vi.waitFor(() => rangesIn(backups), { timeout: 60_000 })
    await app.erase('globex/')
    await app.get(Account, 'acme/0').set(1_000)
    await app.get(Account, 'acme/new').set(1_000)
    const archived = async () =>
      JSON.stringify(
        [...(await readBackup(backups)).groups.values()].map(({ store }) => [...valuesIn(store, 'app')]),
      )
    await vi.waitFor(async () => expect(await archived()).toMatch(/branch 1000.*branch 1000/), {
      timeout: 60_000,
      interval: 500,
    })
    await app.backup(resolve(folder, 'erased.synod'))
  })
})
afterAll(() => rmSync(folder, { recursive: true }))

test('[BU45] a restore evaluates only the actors that its restore points change', async () => {
  evaluated.clear()
  await withApp('same', { restore: backups }, async app => {
    expect([...evaluated]).toEqual([1_000])
    await expectChanges(app)
  })
})

test('[BU45] indexes are right in another layout, and in the backup of that layout', async () => {
  const file = resolve(folder, 'regrouped.synod')
  await withApp('regrouped', { restore: backups, replicas: 3 }, app =>
    expectChanges(app).then(() => app.backup(file)),
  )
  await withApp('merged', { restore: file }, expectChanges)
})

test('[BU45] an index is rebuilt after a restore without its code', async () => {
  await withApp('plain', { restore: backups, actors: [actor(plain)] }, async () => {})
  await withApp('plain', {}, expectChanges)
})

test('[BU43, ER7] erased keys remain neither as fences nor as index entries', () => {
  const text = readFileSync(resolve(folder, 'erased.synod'), 'latin1')
  expect(text).toContain('lcatalog')
  expect(text.match(/globex.{0,40}/gs)).toBeNull()
})
