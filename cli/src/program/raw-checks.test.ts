/** Raw transactions that compare the row of an actor, on a member with real sockets. */
import type { Operation } from '@synod/actors'
import { connect } from '@synod/cluster/client'
import { actor } from '@synod/library/data/model/actors/definition.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import type { Json } from '@synod/runtime/protocol'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const Stamp = actor({ type: 'stamps', state: () => ({ by: '', at: new Date(0) }) })
const place = { keyspace: 'app', key: 'a/stamps' }
/** The fields are sorted, as some JSON libraries write them, so their order differs from that of the stored text. */
const treeOf = (by: string): Json => ({
  form: Number.MAX_SAFE_INTEGER,
  state: { at: { $date: '1970-01-01T00:00:00.000Z' }, by },
  taggedForm: 1,
})
const check = (by: string): Operation => ({ op: 'check', ...place, equals: treeOf(by) })
const putTree = (by: string): Operation => ({ op: 'put', ...place, value: treeOf(by) })

let site: Awaited<ReturnType<typeof startOrders>>
beforeAll(async () => {
  site = await startOrders(1, { actors: [Stamp] })
})
afterAll(() => site.stop())

async function post(operations: readonly Operation[], token = site.token) {
  const response = await fetch(`${site.url}/tx`, {
    method: 'POST',
    body: JSON.stringify({ operations }),
    headers: { authorization: `Bearer ${token}` },
  })
  return { ...JSON.parse(await response.text()), status: response.status }
}

async function storeText(by: string): Promise<void> {
  await site.app.get(Stamp, 'a').delete()
  await site.app.get(Stamp, 'a').create({ by })
}

async function storeTree(by: string): Promise<void> {
  expect(await post([putTree(by)])).toMatchObject({ status: 200 })
}

async function createToken(name: string, ...permissions: string[]): Promise<string> {
  const target = ['--url', site.url, '--token', site.token]
  const created = await cluster('token', 'create', name, ...permissions, ...target)
  expect(created).toMatchObject({ code: 0 })
  return created.out.trim()
}

function client(token: string) {
  const db = connect([site.url], { token })
  onTestFinished(() => db.close())
  return db
}

describe.each([
  ['text', storeText],
  ['tree', storeTree],
])('a row that is stored as a %s', (form, store) => {
  test('[VL11] equals its tree, and no other', async () => {
    await store('ann')
    const db = client(site.token)
    expect((await db.get(place.keyspace, place.key))?.value).toEqual(treeOf('ann'))
    expect(await db.run([check('ann')])).toHaveLength(1)
    await expect(db.run([check('bob')])).rejects.toMatchObject({ reason: 'checkFailed' })
    expect(await post([check('bob'), putTree('cem')])).toMatchObject({ status: 409 })
    expect(await post([check('ann'), putTree('cem')])).toMatchObject({ status: 200 })
  })

  test('[VL11] can be compared only with a token that may read it', async () => {
    await store('ann')
    const reader = await createToken(`reader-${form}`, '--read', 'app')
    expect(await post([check('ann')], reader)).toMatchObject({ status: 200 })
    expect(await client(reader).run([check('ann')])).toHaveLength(1)
    // A member has no other keyspace, so only a role can lack the permission.
    const viewer = await createToken(`viewer-${form}`, '--role', 'viewer')
    for (const guess of ['ann', 'bob']) {
      expect(await post([check(guess)], viewer)).toMatchObject({ status: 403 })
      await expect(client(viewer).run([check(guess)])).rejects.toThrow('access denied')
    }
  })
})

test('[VL11] a check holds before and after the row changes its form', async () => {
  await storeText('ann')
  expect(await post([check('ann'), putTree('ann'), check('ann')])).toMatchObject({ status: 200 })
})
