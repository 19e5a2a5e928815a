/** The sockets of the live benchmark. They do less than the browser client, so that the server is the bottleneck. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { WebSocket } from 'ws'
import {
  type ClientMessage,
  protocolRevision,
  protocolVersion,
  type ServerMessage,
} from '../../library/src/browser/protocol.ts'
import { serve } from '../harness/processes.ts'
import { waitFor } from '../harness/wait.ts'
import { inParallel, type LotState } from './workload.ts'

interface Audience {
  readonly url: string
  readonly connections: number
  /** The distinct queries of each connection. Without it, all connections subscribe to lot 0. */
  readonly queries?: number
}

export interface Receivers {
  /** Resolves when each subscription has its first result. */
  open(audience: Audience): Promise<void>
  /** Waits until each subscription has this version. Resolves to the number of updates since the previous call. */
  reach(version: number): Promise<number>
  close(): Promise<void>
}

const sockets = new Map<WebSocket, Socket>()
/** By subscription. */
let versions: number[] = []
let updates = 0

async function connect({ url, queries }: Audience, at: number): Promise<void> {
  const socket = new WebSocket(url, { perMessageDeflate: false })
  const send = (message: ClientMessage): void => socket.send(JSON.stringify(message))
  const subscriptions = queries ?? 1
  const slotOf = (id: number): number => at * subscriptions + id - 1
  socket.on('upgrade', response => sockets.set(socket, response.socket))
  socket.on('open', () => send({ type: 'hello', version: protocolVersion, revision: protocolRevision }))
  socket.on('close', code => {
    if (sockets.has(socket)) throw new Error(`a connection was closed with code ${code}`)
  })
  socket.on('message', text => {
    const message = JSON.parse(text.toString()) as ServerMessage
    if (!sockets.has(socket)) return
    if (message.type === 'result' && message.outcome !== undefined) {
      if (message.outcome.error !== undefined) throw new Error(`a query has failed: ${text}`)
      const slot = slotOf(message.id)
      if (versions[slot] !== -1) updates += 1
      versions[slot] = (message.outcome.data as LotState).version
    } else if (message.type === 'ping') send({ type: 'pong', nonce: message.nonce })
    else if (message.type === 'goodbye') throw new Error(`a connection was closed: ${text}`)
    else if (message.type === 'welcome') {
      for (let id = 1; id <= subscriptions; id++) {
        const lot = queries === undefined ? 0 : slotOf(id)
        send({
          type: 'subscribe',
          id,
          name: lot % 2 === 0 ? 'byKey' : 'byRange',
          args: `${lot}`,
          isBatched: true,
        })
      }
    }
  })
  await once(socket, 'open')
}

async function reach(version: number): Promise<number> {
  const hasArrived = async (): Promise<true | undefined> => versions.every(one => one >= version) || undefined
  await waitFor(`version ${version} of every subscription`, 60_000, hasArrived, 2)
  const arrived = updates
  updates = 0
  return arrived
}

serve<null, Receivers>(async () => ({
  async open(audience) {
    const { connections, queries = 1 } = audience
    versions = Array.from({ length: connections * queries }, () => -1)
    await inParallel(
      at => at < connections,
      at => connect(audience, at),
    )
    await reach(0)
  },
  reach,
  async close() {
    // A normal close would leave the ports in TIME_WAIT, and later rounds could run out of them.
    for (const socket of sockets.values()) socket.resetAndDestroy()
    sockets.clear()
  },
}))
