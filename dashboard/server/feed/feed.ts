/**
 * The feed: one WebSocket for each page. The page says which views it watches. It gets each as a whole, then the changes,
 * which are numbered so that it notices a gap.
 */
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { type WebSocket, WebSocketServer } from 'ws'
import { z } from 'zod'
import { views } from '../views/index.ts'
import type { Sources, View } from '../views/view.ts'
import { Turns } from './turns.ts'
import { type News, Watched, type Watcher } from './watched.ts'

export const feedPath = '/api/feed'

export const feedLimits = {
  /** Pages that are open at once. */
  sockets: 100,
  /** Views that one page watches. */
  watches: 32,
  /** Queries of the same view that are read for the first time at once. */
  firstReads: 4,
  /** A query has some hundred bytes. */
  requestBytes: 16_384,
  /** Unsent bytes of a slow page. Beyond them, it gets no changes, but a whole value when it can take one. */
  unsentBytes: 1 << 20,
} as const

const beatMs = 1_000

const requestSchema = z.union([
  z.strictObject({ watch: z.int(), view: z.string(), query: z.looseObject({}).default({}) }),
  z.strictObject({ unwatch: z.int() }),
])

/** Closing codes that a page can explain. */
const badRequest = 1008

export class ViewFeed {
  readonly #sourcesOf: (request: IncomingMessage) => Sources
  readonly #watched = new Map<string, Watched>()
  /** By view. */
  readonly #turns = new Map(Object.keys(views).map(name => [name, new Turns(feedLimits.firstReads)]))
  readonly #sockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: { threshold: 1_024 },
    maxPayload: feedLimits.requestBytes,
  })

  /** `sourcesOf` returns those of the caller's role. */
  constructor(sourcesOf: (request: IncomingMessage) => Sources) {
    this.#sourcesOf = sourcesOf
  }

  /** Serves the upgrades of a server that has judged them. */
  serve(server: Server): void {
    server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      if (this.#sockets.clients.size >= feedLimits.sockets) {
        socket.end('HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')
        return
      }
      this.#sockets.handleUpgrade(request, socket, head, page => this.#open(page, this.#sourcesOf(request)))
    })
    setInterval(() => this.#beat(), beatMs).unref()
  }

  #beat(): void {
    for (const page of this.#sockets.clients) if (page.bufferedAmount === 0) page.send('{}')
  }

  #open(page: WebSocket, sources: Sources): void {
    const ends = new Map<number, () => void>()
    page.on('message', data => {
      const problem = this.#hear(page, sources, ends, String(data))
      if (problem !== undefined) page.close(badRequest, problem.slice(0, 120))
    })
    // The socket closes by itself after an error.
    page.on('error', () => undefined)
    page.on('close', () => {
      for (const end of ends.values()) end()
    })
  }

  /** Returns the reason why the page's message makes no sense. */
  #hear(page: WebSocket, sources: Sources, ends: Map<number, () => void>, text: string): string | undefined {
    const request = requestSchema.safeParse(jsonIn(text))
    if (!request.success) return 'invalid feed request'
    if ('unwatch' in request.data) {
      ends.get(request.data.unwatch)?.()
      ends.delete(request.data.unwatch)
      return undefined
    }
    const { watch: id, view: name, query } = request.data
    if (!ends.has(id) && ends.size >= feedLimits.watches)
      return `a connection can watch at most ${feedLimits.watches} views`
    const view: View | undefined = Object.hasOwn(views, name)
      ? (views as Record<string, View>)[name]
      : undefined
    ends.get(id)?.()
    ends.delete(id)
    const watcher = watcherOf(page, id)
    const checked = view?.query.safeParse(query)
    // The other views of the page are still good.
    if (view === undefined) watcher.tell({ number: 0, problem: `unknown view ${name}` })
    else if (checked?.success) ends.set(id, this.#watch(name, view, checked.data, sources, watcher))
    else watcher.tell({ number: 0, problem: `invalid query for view ${name}` })
    return undefined
  }

  #watch(name: string, view: View, query: object, sources: Sources, watcher: Watcher): () => void {
    const key = `${sources.cluster.role} ${name} ${JSON.stringify(query)}`
    const turns = this.#turns.get(name) ?? new Turns(feedLimits.firstReads)
    const watched = this.#watched.get(key) ?? new Watched(view, query, sources, turns)
    this.#watched.set(key, watched)
    watched.add(watcher)
    return () => {
      watched.delete(watcher)
      if (!watched.isWatched) this.#watched.delete(key)
    }
  }
}

function watcherOf(page: WebSocket, id: number): Watcher {
  return {
    tell(news: News) {
      if (page.bufferedAmount > feedLimits.unsentBytes) return false
      page.send(JSON.stringify({ id, ...news }))
      return true
    },
  }
}

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
