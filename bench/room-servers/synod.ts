/** One process of the rooms benchmark: a member, or with `memberPort` a client of one. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { type Application, connect, join, room, serve as serveLive } from '../../library/src/index.ts'
import { serve } from '../harness/processes.ts'

export interface SynodSettings {
  readonly port: number
  readonly secret: string
  readonly data: string
  readonly memberPort?: number
}

const state = { '~standard': { validate: (value: unknown) => ({ value }) } }
const api = { board: room({ state, run: (_db, { user }) => ({ key: 'board', profile: { user } }) }) }

serve<SynodSettings, object>(async ({ port, secret, data, memberPort }) => {
  const server = createServer()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const start = async (): Promise<Application> => {
    if (memberPort !== undefined)
      return connect({ urls: [`http://127.0.0.1:${memberPort}`], token: adminToken(secret), actors: [] })
    const member = await join({
      name: 'a',
      members: { a: `127.0.0.1:${port}` },
      secret,
      server,
      data,
      actors: [],
    })
    await member.ready
    return member
  }
  serveLive(await start(), { server, api, authenticate: ({ token = '' }) => ({ user: token }) })
  return {}
})
