/** The baseline of the live benchmark: a `ws` server that broadcasts the same frames as fast as it can. */
import { once } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { WebSocketServer } from 'ws'
import type { ServerMessage } from '../../library/src/browser/protocol.ts'
import { serve } from '../harness/processes.ts'
import type { Member } from './member.ts'
import { during, newLot } from './workload.ts'

export type Publisher = Pick<Member, 'listen' | 'publish'>

const asText = { binary: false } as const

serve<number, Publisher>(async port => {
  const server = new WebSocketServer({ host: '127.0.0.1', port })
  const data = newLot()
  const frame = (): Buffer =>
    Buffer.from(
      JSON.stringify({ type: 'result', id: 1, isStale: false, outcome: { data } } satisfies ServerMessage),
    )
  server.on('connection', socket => socket.send(frame(), asText))
  await once(server, 'listening')
  return {
    listen: async () => `ws://127.0.0.1:${port}`,
    async publish(seconds) {
      for (const isRunning = during(seconds); isRunning(); await nextTurn()) {
        data.version += 1
        const bytes = frame()
        for (const socket of server.clients) socket.send(bytes, asText)
      }
      return data.version
    },
  }
})
