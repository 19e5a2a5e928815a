/**
 * The baseline of the rooms benchmark: a `ws` server that publishes each update in Redis. Like Synod, it sends its sockets the
 * latest states every 50 ms, in one shared frame. It has no authorization, no flow control and no recovery.
 */
import { once } from 'node:events'
import { WebSocketServer } from 'ws'
import { serve } from '../harness/processes.ts'
import { loadPackage } from '../peers/packages.ts'

export interface BaselineSettings {
  readonly port: number
  /** The path of the Unix socket of Redis. */
  readonly redis: string
}

interface Redis {
  publish(channel: string, text: string): Promise<number>
  subscribe(channel: string): Promise<unknown>
  on(event: 'message', listener: (channel: string, text: string) => void): void
}

const intervalMs = 50
const asText = { binary: false } as const

serve<BaselineSettings, object>(async ({ port, redis }) => {
  const Redis = loadPackage<new (path: string) => Redis>('ioredis')
  const [publisher, subscriber] = [new Redis(redis), new Redis(redis)]
  const server = new WebSocketServer({ host: '127.0.0.1', port })
  const changed = new Map<string, string>()
  let count = 0
  server.on('connection', socket => {
    const id = `${port}-${++count}`
    socket.on('message', text => {
      const { type, state } = JSON.parse(String(text))
      if (type === 'hello') socket.send('{"type":"welcome"}')
      else void publisher.publish('board', `["${id}",${state}]`)
    })
  })
  subscriber.on('message', (_channel, text) => changed.set(text.slice(0, text.indexOf(',')), text))
  setInterval(() => {
    if (changed.size === 0) return
    const frame = Buffer.from(`{"type":"room","id":1,"peers":[${[...changed.values()]}]}`)
    changed.clear()
    for (const socket of server.clients) socket.send(frame, asText)
  }, intervalMs)
  await Promise.all([once(server, 'listening'), subscriber.subscribe('board')])
  return {}
})
