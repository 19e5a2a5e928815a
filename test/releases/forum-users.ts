/** The users of Better Auth that are left in forum.ts, and the ordered mutations of a page. */
import assert from 'node:assert/strict'
import { on, once } from 'node:events'
import type { AuthCall } from './forum.ts'
import type { Offices } from './offices.ts'

export const password = 'the password of the forum'
/** An index stores a digest of Bob's address, because of its length. */
export const emails = { ann: 'ann@example.org', bob: `${'bob'.repeat(20)}@example.org` } as const
export const team = { name: 'Moderators', slug: 'moderators' } as const

export interface WrittenUser {
  readonly id: string
  /** Its session does not expire. */
  readonly cookie: string
}

export interface WrittenUsers {
  /** The owner of the organization. */
  readonly ann: WrittenUser
  readonly bob: WrittenUser
  readonly organizationId: string
  /** Bob has not accepted it yet. */
  readonly invitationId: string
  /** The token of a session that expires a week after the fixture was written. */
  readonly expiringToken: string
}

export function callAuth<Response>(
  app: Offices,
  call: AuthCall,
): Promise<{ response: Response; cookie: string }> {
  return app.call(1, '/auth', call) as Promise<{ response: Response; cookie: string }>
}

export async function writeUsers(app: Offices): Promise<WrittenUsers> {
  type Session = { token: string; user: { id: string } }
  const signUp = async (name: keyof typeof emails): Promise<WrittenUser> => {
    const body = { name, email: emails[name], password }
    const { response, cookie } = await callAuth<Session>(app, { method: 'signUpEmail', body })
    await app.call(0, '/prolong-session', { token: response.token })
    return { id: response.user.id, cookie }
  }
  const [ann, bob] = [await signUp('ann'), await signUp('bob')]
  const create = async (method: string, body: object): Promise<string> =>
    (await callAuth<{ id: string }>(app, { method, body, cookie: ann.cookie })).response.id
  const organizationId = await create('createOrganization', team)
  const invitationId = await create('createInvitation', { organizationId, email: emails.bob, role: 'member' })
  const second = await callAuth<Session>(app, {
    method: 'signInEmail',
    body: { email: emails.ann, password },
  })
  return { ann, bob, organizationId, invitationId, expiringToken: second.response.token }
}

export const poster = 'poster'
/** The sequence numbers that have committed. The mutation with the number 3 is still on its way. */
export const committedPosts: readonly number[] = [1, 2, 4]

/**
 * Sends the mutation with this sequence number on a new connection, and returns its outcome. These are the messages of a page
 * of 0.7.0. `createClient` cannot send them, because it chooses a new ID and new keys.
 */
export async function post(app: Offices, sequence: number): Promise<unknown> {
  const socket = new WebSocket(`${app.url(sequence).replace('http', 'ws')}/live`)
  const send = (message: object): void => socket.send(JSON.stringify(message))
  const messages = on(socket, 'message', { close: ['close'] })
  let mutate = {}
  let last = 'nothing'
  try {
    await once(socket, 'open')
    send({ type: 'hello', version: 1, revision: 2, token: poster })
    for await (const [{ data }] of messages) {
      last = data
      const message = JSON.parse(data)
      if (message.type === 'response') return message.outcome
      if (message.type === 'ping') send({ type: 'pong', nonce: message.nonce })
      if (message.type === 'welcome') {
        const ids = { key: `mutation-${sequence}`, client: 'the-open-page', sequence }
        mutate = {
          type: 'mutate',
          name: 'post',
          args: String(sequence),
          expiresAt: message.keysExpireAt,
          isOrdered: false,
          ...ids,
        }
      }
      if (message.type === 'welcome' || message.type === 'retry')
        send({ ...mutate, isInDoubt: message.isInDoubt ?? false })
    }
    throw new Error(`the connection closed before the response to mutation ${sequence}, after ${last}`)
  } finally {
    socket.close()
  }
}

export async function writePosts(app: Offices): Promise<void> {
  for (const [at, sequence] of committedPosts.entries())
    assert.deepEqual(await post(app, sequence), { data: at + 1 })
}
