/** `synod/browser` of one release with the live queries and mutations of another. Open pages outlive a deployment. */
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type * as Browser from '../../library/src/browser/index.ts'
import { root } from '../processes/cluster.fixture.ts'
import { pollTimeoutMs } from '../timeouts.ts'
import { finalize } from './club.fixture.ts'
import { expectJobState, startDepot } from './depot.fixture.ts'
import type { DepotApi } from './depot.ts'
import { depotToday, type Offices, officeOf } from './offices.ts'
import { checkOut, previousCommit } from './released.ts'

type Client = Browser.LiveClient<DepotApi>

const cents = 2n ** 60n + 1n
const at = new Date('2020-02-29T12:00:00.123Z')

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-browser-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

type Release = 'the previous release' | 'the current code'
let source: string
let released: string

beforeAll(async () => {
  source = await checkOut(previousCommit)
  released = officeOf(source, depotToday)
})
afterAll(() => rmSync(source, { recursive: true }))

function open(release: Release, app: Offices, token: string | undefined): Client {
  const entry = join(release === 'the previous release' ? source : root, 'library/src/browser/index.ts')
  const { createClient }: typeof Browser = createRequire(import.meta.url)(entry)
  const url = app.names.map((_, member) => `${app.url(member)}/live`)
  const client = createClient<DepotApi>({ url, token, timeoutMs: pollTimeoutMs })
  onTestFinished(() => client.$close())
  return client
}

test.each([
  ['the previous release', 'the current code'],
  ['the current code', 'the previous release'],
] as const)('a client of %s runs queries and mutations on a server of %s', async (ofClient, ofServer) => {
  const { app, provider } = await startDepot(newFolder(), 1, {}, () =>
    ofServer === 'the previous release' ? released : depotToday,
  )
  const client = open(ofClient, app, 'ann')
  const listed = (): unknown => client.accounts.state('a/').data?.map(({ key, state }) => [key, state.cents])
  client.accounts.subscribe('a/', () => undefined)
  await expect.poll(listed).toEqual([])

  // A mutation resolves after the subscriptions of its client show its effect.
  for (const order of ['a/2', 'a/1', 'b/1']) expect(await client.credit({ order, cents, at })).toBe(cents)
  expect(listed()).toEqual([
    ['a/1', cents],
    ['a/2', cents],
  ])
  await app.call(0, '/credit', { order: 'a/1', cents: '1n', at: `@${at.toISOString()}` })
  await expect.poll(listed).toEqual([
    ['a/1', cents + 1n],
    ['a/2', cents],
  ])
  expect(await client.account.read('a/2')).toEqual({ cents, paidAt: at, payments: 1 })

  const key = await client.send({ order: 'letter', cents, at })
  await expectJobState(app, { type: 'letters', key }, 'completed')
  expect(provider.calls).toMatchObject([{ key: 'letters/letter/run' }])

  const rejected = { code: 'REJECTED', data: { cents: -1n }, mayHaveTakenEffect: false }
  await expect(client.credit({ order: 'a/1', cents: -1n, at })).rejects.toMatchObject(rejected)
  const invalid = { code: 'INVALID_ARGUMENTS' }
  await expect(client.credit({ order: 'a/1', cents: 1 as never, at })).rejects.toMatchObject(invalid)
  await expect(client.account.read(1 as never)).rejects.toMatchObject(invalid)
  await expect(open(ofClient, app, undefined).account.read('a/1')).rejects.toMatchObject({
    code: 'UNAUTHENTICATED',
  })
})

test('pages of both releases lose and repeat no mutation during a rolling upgrade and a rollback', async () => {
  let program = released
  const { app } = await startDepot(newFolder(), 3, {}, () => program)
  const pages = (['the previous release', 'the current code'] as const).map(release =>
    open(release, app, release),
  )
  for (const page of pages) page.account.subscribe('shared', () => undefined)
  let payments = 0

  const payDuring = async (change: () => Promise<void>): Promise<void> => {
    let isChanging = true
    const pay = async (page: Client): Promise<void> => {
      while (isChanging) {
        await page.credit({ order: 'shared', cents, at })
        payments++
      }
    }
    const stop = (): void => {
      isChanging = false
    }
    await Promise.all([change().finally(stop), ...pages.map(pay)])
    const data = { cents: cents * BigInt(payments), payments }
    for (const page of pages)
      await expect.poll(() => page.account.state('shared')).toMatchObject({ data, isStale: false })
  }
  for (const next of [depotToday, released, depotToday]) {
    program = next
    for (const name of app.names) await payDuring(() => app.stop('SIGKILL', name).then(() => app.start(name)))
  }
  await payDuring(() => finalize(app))
  await app.verified()
})
