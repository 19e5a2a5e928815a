/** Memberships in live queries, and the erasure of an organization. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { BetterAuthOptions } from 'better-auth'
import { organization } from 'better-auth/plugins'
import { expect, test, vi } from 'vitest'
import { deploy } from '../data/queries/deployments.fixture.ts'
import { type Application, ErasureIncomplete, serve, simulate } from '../index.ts'
import { authActors, findMember, synodAdapter } from './index.ts'
import { api, authOptions, Project } from './organizations.fixture.ts'

function databaseOf(app: Application, options: BetterAuthOptions) {
  const db = synodAdapter(app)(options)
  const add = async (model: string, data: object) =>
    (await db.create<object, { id: string }>({ model, data })).id
  return { db, add }
}

test.each(['member', 'organization', 'user', 'erase'] as const)(
  'a live query follows a membership, and loses access by: %s',
  end =>
    simulate({ actors: [Project, ...authActors(authOptions)], faults: false }, async app => {
      const { db, add } = databaseOf(app, authOptions)
      const [user, organizationId] = [
        await add('user', { email: 'ann' }),
        await add('organization', { slug: 'acme' }),
      ]
      await add('member', { organizationId: await add('organization', { slug: 'other' }), userId: user })
      await app.get(Project, `${organizationId}/site`).create({ name: 'Site' })
      const client = serve(app, { api, authenticate: () => ({ user }) }).client({})
      let shown: unknown
      client.projects.subscribe({ organizationId }, ({ data, error }) => {
        shown = error?.message ?? data
      })
      const settled = () => sleep(5_000).then(() => shown)
      expect(await settled()).toBe('you are not a member of this organization')
      const member = await add('member', { organizationId, userId: user })
      expect(await settled()).toEqual({ names: ['Site'], mayEdit: false })
      await db.update({
        model: 'member',
        where: [{ field: 'id', value: member }],
        update: { role: 'admin,owner' },
      })
      expect(await settled()).toEqual({ names: ['Site'], mayEdit: true })
      const ids = { member, organization: organizationId, user }
      if (end === 'erase') await app.erase(`${organizationId}/`)
      else await db.delete({ model: end, where: [{ field: 'id', value: ids[end] }] })
      expect(await settled()).toBe('you are not a member of this organization')
    }),
)

test('findMember works in a transaction, with renamed fields and serial IDs, and needs the organization', () => {
  const schema = { member: { modelName: 'seats', fields: { userId: 'person', role: 'rank' } } }
  const options = {
    plugins: [organization({ schema })],
    advanced: { database: { generateId: 'serial' } },
  } satisfies BetterAuthOptions
  return simulate({ actors: authActors(options), faults: false }, async app => {
    const { add } = databaseOf(app, options)
    const names = {
      organizationId: await add('organization', { slug: 'acme' }),
      userId: await add('user', {}),
    }
    const id = await add('member', names)
    expect(await app.transaction(tx => findMember(tx, options, names))).toEqual({ id, roles: ['member'] })
    await add('member', { ...names, organizationId: '7' })
    for (const organizationId of ['7', '01', '', '/', null as never])
      expect(await findMember(app, options, { ...names, organizationId })).toBeUndefined()
    await expect(findMember(app, {}, names)).rejects.toThrow('organization plugin')
  })
})

test.each([false, true])(
  'erasing an organization deletes the rows that refer to it (interrupted: %s)',
  isInterrupted => {
    const options = { plugins: [organization({ teams: { enabled: true } })] }
    return deploy({ actors: authActors(options) }, async ({ members: [app], environment }) => {
      const { db, add } = databaseOf(app, options)
      const userId = await add('user', {})
      const [erased, kept] = [
        await add('organization', { slug: 'a' }),
        await add('organization', { slug: 'b' }),
      ]
      for (const organizationId of [erased, kept]) {
        await add('member', { organizationId, userId })
        await add('invitation', { organizationId, inviterId: userId })
        await add('teamMember', { teamId: await add('team', { organizationId }), userId })
      }
      if (isInterrupted) {
        vi.spyOn(app, 'transaction').mockRejectedValueOnce(new Error('planned'))
        await expect(app.erase(`${erased}/`)).rejects.toThrow(ErasureIncomplete)
        await environment.sleep(60_000)
      } else await app.erase(`${erased}/`)
      for (const model of ['member', 'invitation', 'team'])
        expect(await db.findMany({ model })).toMatchObject([{ organizationId: kept }])
      expect([await db.count({ model: 'teamMember' }), await db.count({ model: 'user' })]).toEqual([1, 1])
    })
  },
)

test('the guide shows the query of these tests', () => {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8')
  expect(read('../../../docs/how-to/sign-in.md')).toContain(read('organizations.fixture.ts'))
})

test('erasing a tenant named after a serial ID leaves the rows of all models that have this ID', () => {
  const options = {
    plugins: [organization()],
    advanced: { database: { generateId: 'serial' } },
  } satisfies BetterAuthOptions
  return simulate({ actors: [Project, ...authActors(options)], faults: false }, async app => {
    const { db, add } = databaseOf(app, options)
    const [userId, organizationId] = [await add('user', {}), await add('organization', { slug: 'acme' })]
    expect([userId, organizationId, await add('member', { organizationId, userId })]).toEqual(['1', '1', '1'])
    await app.get(Project, '1/site').create({ name: 'Site' })
    expect(await app.erase('1/')).toEqual({ rows: 1 })
    for (const model of ['user', 'organization', 'member']) expect(await db.count({ model })).toBe(1)
  })
})
