import { once } from 'node:events'
import http, { type IncomingMessage, type Server } from 'node:http'
import https, { type RequestOptions } from 'node:https'
import { join as inFolder } from 'node:path'
import { text } from 'node:stream/consumers'
import { temporaryFolder } from '@synod/cluster/config/tls.fixture.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { onTestFinished } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'
import type { Joined } from './member.ts'

export const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0 }),
  on: { add: state => ++state.count },
})
const secret = 'a secret of the test'
export const token = adminToken(secret)

/** `start` starts or restarts a member. Those numbered above `size` join later. */
export async function members(size: number) {
  const [folder, base] = [temporaryFolder(), await freeBasePort()]
  const address = (n: number): string => `127.0.0.1:${base + n - 1}`
  const initial = Object.fromEntries(Array.from({ length: size }, (_, at) => [`n${at + 1}`, address(at + 1)]))
  const stops = new Map<number, () => Promise<void>>()
  onTestFinished(async () => void (await Promise.all([...stops.values()].map(stop => stop()))))
  const start = async (n: number, server: Server, options: Partial<JoinOptions> = {}): Promise<Joined> => {
    await stops.get(n)?.()
    server.on('request', (_request, response) => response.end('application'))
    const own = { name: `n${n}`, address: address(n), data: inFolder(folder, `n${n}`), server }
    const app = await join({
      ...own,
      members: initial,
      secret,
      actors: [Counter],
      deadlineMs: 60_000,
      ...options,
    })
    stops.set(n, () => app.leave().then(() => server.close().closeAllConnections()))
    await once(server.listen(base + n - 1, '127.0.0.1'), 'listening')
    return app
  }
  return { address, start }
}

/** The response body, over a new connection. */
export async function get(url: string, options: RequestOptions = {}): Promise<string> {
  const headers = { Authorization: `Bearer ${token}` }
  const request = (url.startsWith('https') ? https : http).get(url, { agent: false, headers, ...options })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  return text(response)
}
