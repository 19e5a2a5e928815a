/** The queries and mutations that a page or `ask.ts` can call. */
import { type LiveRequest, mutation, PublicError, query } from 'synod'
import { z } from 'zod'
import { type AgentWorkflow, Budget, Decision } from './agent.ts'

const Id = z.string().regex(/^[\w-]{1,64}$/)

export function apiOf(Agent: AgentWorkflow) {
  return {
    credits: query({ run: async (db, { user }) => (await db.read(Budget, user)).state.credits }),
    conversation: query({
      args: Id,
      async run(db, { user }, id) {
        const key = `${user}/${id}`
        const status = await db.runStatus(Agent, key)
        return (
          status && {
            phase: status.phase,
            error: status.failure?.message,
            steps: await db.emitted(Agent, key),
          }
        )
      },
    }),
    start: mutation({
      args: z.object({ id: Id, prompt: z.string().min(1).max(4_000) }),
      run: (tx, { user }, { id, prompt }) => tx.run(Agent, `${user}/${id}`, { tenant: user, prompt }),
    }),
    decide: mutation({
      args: z.object({ id: Id, decision: Decision }),
      async run(tx, { user }, { id, decision }) {
        const outcome = await tx.signal(Agent, `${user}/${id}`, 'decision', decision, {
          id: decision.approvalId,
        })
        if (outcome !== 'accepted' && outcome !== 'duplicate')
          throw new PublicError('the run awaits no decision')
      },
    }),
  }
}

export type Api = ReturnType<typeof apiOf>

/** A mock that takes any token as the name of a tenant. Verify a signed token or a session cookie instead. */
export function mockSignIn({ token }: LiveRequest): { readonly user: string } | undefined {
  const { data: user } = Id.safeParse(token)
  return user === undefined ? undefined : { user }
}
