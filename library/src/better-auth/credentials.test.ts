import { apiKey } from '@better-auth/api-key'
import { type BetterAuthOptions, betterAuth } from 'better-auth'
import { deviceAuthorization, organization } from 'better-auth/plugins'
import { expect, test } from 'vitest'
import { simulate } from '../index.ts'
import { authActors, synodAdapter, TransactionConflict } from './index.ts'
import { member } from './plugins.fixture.ts'

const schema = { apikey: { modelName: 'keys', fields: { referenceId: 'owner' } } }
const options = {
  baseURL: 'http://127.0.0.1',
  logger: { disabled: true },
  plugins: [organization(), apiKey({ schema }), deviceAuthorization()],
} satisfies BetterAuthOptions

test.each(['erased', 'deleted'])('the credentials of a user who is %s end, and no others', async how => {
  const app = await member(authActors(options))
  const { api, $context } = betterAuth({ ...options, database: synodAdapter(app) })
  const { adapter, internalAdapter } = await $context
  const keys: string[] = []
  for (const id of ['ann', 'bob']) {
    await adapter.create({ model: 'user', data: { id }, forceAllowId: true })
    await adapter.create({ model: 'deviceCode', data: { userId: id } })
    keys.push((await api.createApiKey({ body: { userId: id } })).key)
  }
  if (how === 'erased') await app.erase('ann/')
  else await internalAdapter.deleteUser('ann')
  const results = await Promise.all(keys.map(key => api.verifyApiKey({ body: { key } })))
  expect(results).toMatchObject([{ valid: false }, { valid: true }])
  expect(await adapter.findMany({ model: 'deviceCode' })).toMatchObject([{ userId: 'bob' }])
  if (how === 'deleted')
    await expect(api.createApiKey({ body: { userId: 'ann' } })).rejects.toThrow(TransactionConflict)
})

test('with serial IDs, a key stays while a user or an organization has its ID', () => {
  const serial = { ...options, advanced: { database: { generateId: 'serial' } } } satisfies BetterAuthOptions
  return simulate({ actors: authActors(serial), faults: false }, async app => {
    const db = synodAdapter(app)(serial)
    for (const model of ['user', 'user', 'organization']) await db.create({ model, data: {} })
    for (const referenceId of ['1', '2']) await db.create({ model: 'apikey', data: { referenceId } })
    await app.erase('2/')
    expect(await db.count({ model: 'apikey' })).toBe(2)
    await db.deleteMany({ model: 'user', where: [] })
    expect(await db.findMany({ model: 'apikey' })).toMatchObject([{ referenceId: '1' }])
    await db.deleteMany({ model: 'organization', where: [] })
    expect(await db.count({ model: 'apikey' })).toBe(0)
  })
})
