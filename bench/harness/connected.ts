/** A `connect` client, and a member without application code. Both share the thread of the benchmark. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { type Application, type ConnectionOptions, connect, join } from '../../library/src/index.ts'
import { scratchFolder } from './cleanup.ts'

export interface ConnectedPair {
  readonly client: Application
  readonly member: Application
  stop(): Promise<void>
}

export async function startClient(code: Pick<ConnectionOptions, 'actors' | 'runs'>): Promise<ConnectedPair> {
  const [data, secret, server] = [scratchFolder('connected'), randomUUID(), createServer()]
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const member = await join({ name: 'a', members: { a: address }, secret, server, data, actors: [] })
  await member.ready
  const client = await connect({ urls: [`http://${address}`], token: adminToken(secret), ...code })
  const stop = async (): Promise<void> => {
    await client.close()
    await member.leave()
    server.close()
    removeFolder(data)
  }
  return { client, member, stop }
}
