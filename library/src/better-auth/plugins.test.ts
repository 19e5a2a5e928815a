/** The rows that the endpoints of the plugins read, and the list of users. */
import { expect, test, vi } from 'vitest'
import { authActors, synodAdapter } from './index.ts'
import { type Endpoint, member, pluginOptions, product } from './plugins.fixture.ts'

const actors = authActors(pluginOptions())
const others = 120

test('the endpoints of the plugins read few rows of a large organization', {
  timeout: 120_000,
}, async () => {
  const warnings: string[] = []
  const app = await member(actors, warnings)
  const { auth, adapter, endpoints, idOf, as } = await product(synodAdapter(app))
  const names = { by: 'root', user: 'ann', org: 'acme', team: 'red' }
  await endpoints.createOrg(names)
  const [organizationId, expiresAt] = [idOf('acme'), new Date(Date.now() + 3_600_000)]
  await Promise.all(
    Array.from({ length: others }, (_, at) => {
      const [id, createdAt] = [`other${at}`, new Date()]
      const rows = {
        user: { name: id, email: id },
        member: { organizationId, userId: id, createdAt },
        invitation: { organizationId, email: id, status: 'accepted' },
        teamMember: { teamId: 'other', userId: id },
        verification: { identifier: id, expiresAt },
        twoFactor: { userId: id },
        apikey: { referenceId: id, key: id, expiresAt },
        rateLimit: { key: id, count: 1, lastRequest: Date.now() },
      }
      return Object.entries(rows).map(([model, data]) =>
        adapter.create({ model, data: { id, ...data }, forceAllowId: true }),
      )
    }).flat(),
  )
  const [list, find] = [vi.spyOn(app, 'list'), vi.spyOn(app, 'find')]
  async function rowsRead(work: () => Promise<unknown>): Promise<number> {
    find.mockClear()
    await work()
    return (await Promise.all(find.mock.results.map(({ value }) => value))).flat().length
  }

  const series: Endpoint[] = [
    'signUp',
    'enableTwoFactor',
    'useBackupCode',
    'disableTwoFactor',
    'createKey',
    'useKey',
    'listKeys',
    'deleteExpiredKeys',
    'createRole',
    'createTeam',
    'invite',
    'accept',
    'mayInvite',
    'listOrgs',
    'listMembers',
    'promote',
    'removeFromTeam',
    'addToTeam',
    'removeMember',
    'addMember',
    'leave',
    'sendLink',
    'openLink',
    'listSessions',
    'ban',
    'unban',
    'removeUser',
  ]
  const rows: Record<string, number> = {}
  for (const endpoint of series) rows[endpoint] = await rowsRead(() => endpoints[endpoint](names))
  const listUsers = (query: object) => () =>
    auth.api.listUsers({ ...as('root'), query: { limit: 5, ...query } })
  rows.newestUsers = await rowsRead(listUsers({ sortBy: 'createdAt', sortDirection: 'desc' }))
  rows.administrators = await rowsRead(listUsers({ filterField: 'role', filterValue: 'admin' }))
  // A request in a new window of the rate limit deletes the expired counters.
  const visit = () =>
    auth.handler(new Request('http://127.0.0.1/api/auth/ok', { headers: { 'x-forwarded-for': '192.0.2.1' } }))
  await visit()
  const visitor = { model: 'rateLimit', where: [{ field: 'key', value: '192.0.2.1|/ok' }] }
  expect(await adapter.update({ ...visitor, update: { lastRequest: 0 } })).not.toBeNull()
  rows.rateLimit = await rowsRead(visit)

  expect(list).not.toHaveBeenCalled()
  expect(warnings).toEqual([])
  expect(rows).toMatchInlineSnapshot(`
    {
      "accept": 2,
      "addMember": 1,
      "addToTeam": 4,
      "administrators": 2,
      "ban": 3,
      "createKey": 0,
      "createRole": 2,
      "createTeam": 3,
      "deleteExpiredKeys": 0,
      "disableTwoFactor": 5,
      "enableTwoFactor": 5,
      "invite": 4,
      "leave": 4,
      "listKeys": 2,
      "listMembers": 4,
      "listOrgs": 2,
      "listSessions": 2,
      "mayInvite": 3,
      "newestUsers": 6,
      "openLink": 9,
      "promote": 3,
      "rateLimit": 2,
      "removeFromTeam": 6,
      "removeMember": 7,
      "removeUser": 2,
      "sendLink": 0,
      "signUp": 0,
      "unban": 1,
      "useBackupCode": 2,
      "useKey": 1,
    }
  `)
})

test('a list of users is sorted beyond maxScannedRows, and a search that fails is logged', {
  timeout: 120_000,
}, async () => {
  const warnings: string[] = []
  const app = await member(actors, warnings)
  const { auth, adapter, as } = await product(synodAdapter(app, { maxScannedRows: 50 }))
  const size = 1_100
  await adapter.transaction(async tx => {
    for (let at = 0; at < size; at++) {
      const data = {
        name: `${at % 2 ? 'U' : 'u'}${1_000 + at}`,
        email: `${at}`,
        role: 'user',
        createdAt: new Date(at),
      }
      await tx.create({ model: 'user', data })
    }
  })
  async function listed(query: object) {
    const { users, total } = await auth.api.listUsers({ ...as('root'), query: { limit: 2, ...query } })
    return [total, ...users.map(({ name }) => name)]
  }
  expect(await listed({ sortBy: 'createdAt', offset: 300 })).toEqual([size + 1, 'u1300', 'U1301'])
  expect(await listed({ sortBy: 'createdAt', sortDirection: 'desc' })).toEqual([size + 1, 'root', 'U2099'])
  expect(await listed({ sortBy: 'name' })).toEqual([size + 1, 'root', 'u1000'])
  const byRole = { filterField: 'role', filterValue: 'user' }
  expect(await listed({ ...byRole, sortBy: 'name', sortDirection: 'desc', offset: 1 })).toEqual([
    size,
    'u2098',
    'U2097',
  ])
  const early = { filterField: 'createdAt', filterOperator: 'lt', filterValue: new Date(9).toISOString() }
  expect(await listed({ ...early, sortBy: 'createdAt', sortDirection: 'desc' })).toEqual([
    9,
    'u1008',
    'U1007',
  ])
  expect(warnings).toEqual([])

  expect(await listed({ searchValue: 'nobody' })).toEqual([0])
  expect(warnings).toEqual([
    expect.stringMatching(/^SYNOD_AUTH_FAILED .*findMany of user failed: .* raise maxScannedRows/),
  ])
})
