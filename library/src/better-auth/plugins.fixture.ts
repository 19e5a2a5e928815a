/** The endpoints of Better Auth's plugins as calls that name rows without their IDs, so that they run on any database. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { apiKey } from '@better-auth/api-key'
import { type BetterAuthOptions, betterAuth } from 'better-auth'
import { admin, magicLink, organization, twoFactor } from 'better-auth/plugins'
import { createAccessControl, type Statements } from 'better-auth/plugins/access'
import { defaultStatements } from 'better-auth/plugins/organization/access'
import { onTestFinished } from 'vitest'
import { type Actor, join } from '../index.ts'

export const seatsPerTeam = 3
const password = 'a long password'
const emailOf = (user: string): string => `${user}@example.com`

export function pluginOptions(links = new Map<string, string>()) {
  return {
    baseURL: 'http://127.0.0.1',
    secret: 'a secret of at least thirty-two characters',
    logger: { disabled: true },
    emailAndPassword: {
      enabled: true,
      password: { hash: async text => text, verify: async ({ hash, password }) => hash === password },
    },
    rateLimit: { enabled: true, storage: 'database', window: 600 },
    plugins: [
      organization({
        membershipLimit: 1_000,
        invitationLimit: 1_000,
        teams: { enabled: true, maximumMembersPerTeam: seatsPerTeam, defaultTeam: { enabled: false } },
        dynamicAccessControl: { enabled: true },
        ac: createAccessControl<Statements>(defaultStatements),
      }),
      admin(),
      apiKey(),
      twoFactor({ skipVerificationOnEnable: true }),
      magicLink({ sendMagicLink: ({ email, token }) => void links.set(email, token) }),
    ],
  } satisfies BetterAuthOptions
}

/** A real member, because a simulation does not control Better Auth's cryptography. It leaves at the end of the test. */
export async function member(actors: readonly Actor[], warnings: string[] = []) {
  const data = mkdtempSync(`${tmpdir()}/synod-better-auth-`)
  const note = (message: string, { code }: Record<string, unknown>) => warnings.push(`${code} ${message}`)
  const app = await join({
    actors,
    data,
    deadlineMs: 60_000,
    logger: { info: () => undefined, warn: note, error: note },
  })
  onTestFinished(async () => {
    await app.leave()
    rmSync(data, { recursive: true })
  })
  return app
}

/** `by` calls an endpoint, which may concern another `user`, an organization and one of its teams. */
export interface Names {
  readonly by: string
  readonly user: string
  readonly org: string
  readonly team: string
}

type Fields = Record<string, unknown>
export type Product = Awaited<ReturnType<typeof product>>
export type Endpoint = keyof Product['endpoints']

/** Starts with one user, the administrator `root`. */
export async function product(database: BetterAuthOptions['database']) {
  const links = new Map<string, string>()
  const auth = betterAuth({ ...pluginOptions(links), database })
  const { api } = auth
  const { adapter } = await auth.$context
  const cookies = new Map<string, string>()
  const keys = new Map<string, string>()
  const codes = new Map<string, string>()
  /** An ID outlives its row, so that a call can name a row that has been deleted. */
  const ids = new Map<string, string>()
  const idOf = (...name: string[]): string => ids.get(name.join('/')) ?? 'unknown'
  const keep = (row: { id: string } | null | undefined, ...name: string[]): void =>
    void ids.set(name.join('/'), row?.id ?? 'unknown')
  const as = (user: string) => ({ headers: new Headers({ cookie: cookies.get(user) ?? '' }) })
  const inOrg = ({ org }: Names) => ({ organizationId: idOf(org) })
  const inTeam = (names: Names) => ({
    ...inOrg(names),
    teamId: idOf(names.org, names.team),
    userId: idOf(names.user),
  })
  function signedIn<Result>(
    user: string,
    { headers, response }: { headers: Headers; response: Result },
  ): Result {
    const cookie = headers.getSetCookie().findLast(text => text.includes('session_token='))
    if (cookie !== undefined) cookies.set(user, cookie.split(';')[0] as string)
    return response
  }
  const returnHeaders = true

  const endpoints = {
    async signUp({ user }) {
      const body = { name: user, email: emailOf(user), password }
      keep(signedIn(user, await api.signUpEmail({ body, returnHeaders })).user, user)
    },
    sendLink: ({ user }) => api.signInMagicLink({ ...as(user), body: { email: emailOf(user), name: user } }),
    async openLink({ user }) {
      const query = { token: links.get(emailOf(user)) ?? 'unknown' }
      keep(signedIn(user, await api.magicLinkVerify({ ...as(user), query, returnHeaders })).user, user)
    },
    async enableTwoFactor({ user }) {
      const result = signedIn(
        user,
        await api.enableTwoFactor({ ...as(user), body: { password }, returnHeaders }),
      )
      codes.set(user, 'backupCodes' in result ? (result.backupCodes[0] as string) : 'unknown')
    },
    useBackupCode: async ({ user }) =>
      void (await api.verifyBackupCode({ ...as(user), body: { code: codes.get(user) ?? 'unknown' } })),
    disableTwoFactor: async ({ user }) =>
      signedIn(user, await api.disableTwoFactor({ ...as(user), body: { password }, returnHeaders })),
    async createKey({ user }) {
      keys.set(user, (await api.createApiKey({ body: { userId: idOf(user), name: user, remaining: 3 } })).key)
    },
    async useKey({ user }) {
      const { error } = await api.verifyApiKey({ body: { key: keys.get(user) ?? 'unknown' } })
      if (error) throw Object.assign(new Error(error.code), { statusCode: 401 })
    },
    listKeys: async ({ user }) => (await api.listApiKeys(as(user))).total,
    deleteExpiredKeys: () => api.deleteAllExpiredApiKeys(),
    async listUsers() {
      const query = { sortBy: 'email', sortDirection: 'desc', limit: 3, offset: 1 } as const
      const { users, total } = await api.listUsers({ ...as('root'), query })
      return [total, users.map(({ name }) => name)]
    },
    ban: async ({ user }) => (await api.banUser({ ...as('root'), body: { userId: idOf(user) } })).user.banned,
    unban: async ({ user }) =>
      (await api.unbanUser({ ...as('root'), body: { userId: idOf(user) } })).user.banned,
    listSessions: async ({ user }) =>
      (await api.listUserSessions({ ...as('root'), body: { userId: idOf(user) } })).sessions.length,
    removeUser: ({ user }) => api.removeUser({ ...as('root'), body: { userId: idOf(user) } }),
    createOrg: async ({ by, org }) =>
      keep(await api.createOrganization({ ...as(by), body: { name: org, slug: org } }), org),
    deleteOrg: async names => void (await api.deleteOrganization({ ...as(names.by), body: inOrg(names) })),
    listOrgs: async ({ user }) => (await api.listOrganizations(as(user))).map(({ slug }) => slug).sort(),
    createRole: async names =>
      void (await api.createOrgRole({
        ...as(names.by),
        body: { ...inOrg(names), role: 'auditor', permission: { ac: ['read'] } },
      })),
    createTeam: async names =>
      keep(
        await api.createTeam({ ...as(names.by), body: { ...inOrg(names), name: names.team } }),
        names.org,
        names.team,
      ),
    removeTeam: names => api.removeTeam({ ...as(names.by), body: inTeam(names) }),
    addToTeam: async names => void (await api.addTeamMember({ ...as(names.by), body: inTeam(names) })),
    removeFromTeam: names => api.removeTeamMember({ ...as(names.by), body: inTeam(names) }),
    async invite(names) {
      const body = {
        ...inOrg(names),
        teamId: inTeam(names).teamId,
        email: emailOf(names.user),
        role: 'member',
      } as const
      keep(await api.createInvitation({ ...as(names.by), body }), names.org, names.user, 'invitation')
    },
    async accept({ user, org }) {
      const body = { invitationId: idOf(org, user, 'invitation') }
      keep((await api.acceptInvitation({ ...as(user), body }))?.member, org, user)
    },
    addMember: async names =>
      keep(
        await api.addMember({ body: { ...inOrg(names), userId: idOf(names.user), role: 'member' } }),
        names.org,
        names.user,
      ),
    async promote(names) {
      const body = { ...inOrg(names), memberId: idOf(names.org, names.user), role: 'admin' }
      return (await api.updateMemberRole({ ...as(names.by), body }))?.role
    },
    removeMember: async names =>
      void (await api.removeMember({
        ...as(names.by),
        body: { ...inOrg(names), memberIdOrEmail: emailOf(names.user) },
      })),
    leave: async names => void (await api.leaveOrganization({ ...as(names.user), body: inOrg(names) })),
    mayInvite: names =>
      api.hasPermission({
        ...as(names.user),
        body: { ...inOrg(names), permissions: { invitation: ['create'] } },
      }),
    async listMembers(names) {
      const query = { ...inOrg(names), sortBy: 'createdAt', sortDirection: 'desc', limit: 2 } as const
      const { members, total } = await api.listMembers({ ...as(names.by), query })
      return [total, members.length]
    },
  } satisfies Record<string, (names: Names) => Promise<unknown>>

  /** The rows without their IDs, secrets and times. A reference is the name of its row. */
  async function contents(): Promise<string[]> {
    const names = new Map<unknown, unknown>()
    const lines: string[] = []
    for (const [model, fields] of Object.entries(comparedFields))
      for (const row of await adapter.findMany<Fields>({ model, limit: 10_000 })) {
        // Better Auth deletes an exhausted key at its next use, which a concurrent call may have preceded.
        if (row.remaining === 0) continue
        names.set(row.id, row.name)
        const values = fields.map(field =>
          field.endsWith('Id') && row[field] ? (names.get(row[field]) ?? 'missing') : row[field],
        )
        lines.push(`${model} ${JSON.stringify(values)}`)
      }
    return lines.sort()
  }

  await endpoints.signUp({ by: 'root', user: 'root', org: '', team: '' })
  await adapter.update({
    model: 'user',
    where: [{ field: 'id', value: idOf('root') }],
    update: { role: 'admin' },
  })
  return { auth, adapter, endpoints, contents, idOf, as }
}

const comparedFields = {
  user: ['name', 'role', 'banned', 'emailVerified', 'twoFactorEnabled'],
  session: ['userId'],
  account: ['userId'],
  twoFactor: ['userId', 'verified'],
  apikey: ['name', 'remaining'],
  organization: ['name'],
  organizationRole: ['organizationId', 'role'],
  member: ['organizationId', 'userId', 'role'],
  team: ['organizationId', 'name', 'memberCount'],
  teamMember: ['teamId', 'userId'],
  invitation: ['organizationId', 'email', 'status', 'teamId', 'inviterId'],
}
