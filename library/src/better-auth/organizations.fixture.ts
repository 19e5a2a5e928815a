import type { BetterAuthOptions } from 'better-auth'
import { organization } from 'better-auth/plugins'
import { actor, PublicError, query } from 'synod'
import { findMember } from 'synod/better-auth'
import { z } from 'zod'

export const authOptions = {
  emailAndPassword: { enabled: true },
  plugins: [organization()],
} satisfies BetterAuthOptions

export const Project = actor({ type: 'projects', state: () => ({ name: '' }) })

export const api = {
  projects: query({
    args: z.object({ organizationId: z.string() }),
    async run(db, { user }, { organizationId }) {
      const member = await findMember(db, authOptions, { organizationId, userId: user })
      if (member === undefined) throw new PublicError('you are not a member of this organization')
      const projects = await db.list(Project, `${organizationId}/`)
      return { names: projects.map(({ state }) => state.name), mayEdit: member.roles.includes('owner') }
    },
  }),
}
