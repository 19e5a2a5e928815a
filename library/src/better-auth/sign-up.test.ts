import { type BetterAuthOptions, betterAuth } from 'better-auth'
import { createAuthMiddleware } from 'better-auth/api'
import { expect, test, vi } from 'vitest'
import { deploy } from '../data/queries/deployments.fixture.ts'
import type { Application } from '../index.ts'
import { authActors, synodAdapter, TransactionConflict } from './index.ts'

const options = {
  baseURL: 'http://127.0.0.1',
  logger: { disabled: true },
  user: { additionalFields: { handle: { type: 'string', unique: true, required: false } } },
} satisfies BetterAuthOptions
const actors = authActors(options)
const ann = { name: 'Ann', email: 'Ann@example.com', password: 'a long password' }

/** Each sign-up waits for the other one after it has checked the address. The responses are in the order of their statuses. */
async function race(apps: readonly Application[], bodies: readonly (typeof ann)[], autoSignIn = true) {
  const bothChecked = Promise.withResolvers<void>()
  let hashes = 0
  const hash = async (text: string): Promise<string> => {
    if (++hashes === 2) bothChecked.resolve()
    return bothChecked.promise.then(() => text)
  }
  const before = vi.fn(async () => undefined)
  const newSessions: unknown[] = []
  const authOf = (app: Application) =>
    betterAuth({
      ...options,
      database: synodAdapter(app),
      emailAndPassword: { enabled: true, autoSignIn, password: { hash } },
      databaseHooks: { user: { create: { before } } },
      hooks: {
        after: createAuthMiddleware(async ({ context }) => {
          if (context.newSession) newSessions.push(context.newSession)
        }),
      },
    })
  const auths = apps.map(authOf)
  const responses = await Promise.all(
    bodies.map(async (body, at) => {
      const response = (await auths[at % auths.length]?.api.signUpEmail({
        body,
        asResponse: true,
      })) as Response
      const { code } = (await response.json()) as { code?: string }
      return [response.status, code, response.headers.getSetCookie().length]
    }),
  )
  expect([before.mock.calls.length, newSessions.length]).toEqual([2, Number(autoSignIn)])
  expect(await synodAdapter(apps[0] as Application)(options).count({ model: 'user' })).toBe(1)
  return responses.sort()
}

test.each([1, 2])('the loser of a race in %i processes learns that the user exists', count =>
  deploy({ actors }, async ({ members }) => {
    expect(await race(members.slice(0, count), [ann, ann])).toEqual([
      [200, undefined, 1],
      [422, 'USER_ALREADY_EXISTS_USE_ANOTHER_EMAIL', 0],
    ])
  }),
)

test('a race reveals no address that Better Auth is configured to hide', () =>
  deploy({ actors }, async ({ members }) => {
    expect(await race(members, [ann, ann], false)).toEqual(Array(2).fill([200, undefined, 0]))
  }))

test('the loser of a race for another unique field gets the response that SQL would cause', () =>
  deploy({ actors }, async ({ members }) => {
    const bodies = ['a', 'b'].map(name => ({ ...ann, email: `${name}@example.com`, handle: 'ann' }))
    expect(await race(members, bodies)).toEqual([
      [200, undefined, 1],
      [422, 'FAILED_TO_CREATE_USER', 0],
    ])
  }))

test('the transaction of a hook of a sign-up does not run again', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    const db = synodAdapter(app)(options)
    const callback = vi.fn(() => Promise.reject(new TransactionConflict('planned')))
    const hook = async () => void (await expect(db.transaction(callback)).rejects.toThrow('planned'))
    await betterAuth({
      ...options,
      database: synodAdapter(app),
      emailAndPassword: { enabled: true, password: { hash: async text => text } },
      databaseHooks: { user: { create: { after: hook } } },
      hooks: { before: createAuthMiddleware(hook), after: createAuthMiddleware(hook) },
    }).api.signUpEmail({ body: ann })
    expect(callback).toHaveBeenCalledTimes(3)
  }))
