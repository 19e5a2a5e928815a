/** A cursor of an index contains the value of its last row, so it must not leave the dashboard if that is a credential. */
import { expect, onTestFinished, test } from 'vitest'
import { matches } from '../../dashboard/server/data/data.view.ts'
import type { Sources } from '../../dashboard/server/views/view.ts'
import { authActors, synodAdapter } from '../../library/src/better-auth/index.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'

test('a search of sessions can be paged by user, but not by token', async () => {
  const site = await startOrders(1, { actors: authActors({}) })
  onTestFinished(site.stop)
  const adapter = synodAdapter(site.app)({})
  const sessions = Array.from({ length: 51 }, (_, at) => ({ userId: 'ann', token: `hush-${at}` }))
  await Promise.all(sessions.map(data => adapter.create({ model: 'session', data })))
  const found = { nodes: [{ id: 'n1', url: site.url }], launcher: undefined, token: site.token }
  const sources = { cluster: { running: async () => found } } as unknown as Sources
  const search = (index: string, value: string) =>
    matches.read({ type: 'auth.session', index, value }, sources)

  expect((await search('userId', 'ann')).next).toBeDefined()
  expect((await search('token', 'hush-7')).keys).toHaveLength(1)
  // An empty prefix matches every row.
  const cursor = search('token', '[]').then(({ next = '' }) => Buffer.from(next, 'base64url').toString())
  await expect(cursor).rejects.toThrow('enter the whole value')
})
