/**
 * The page's end of the feed: one WebSocket, on which the page follows the views that it shows. A lost connection is
 * made again, and a gap in the numbers is healed by a whole value.
 */
import { patched, type Value } from '../../shared/merge-patch.ts'
import { checkSignIn } from './sign-in.ts'

export interface Seen<Kind> {
  readonly value?: Kind
  /** Why the view cannot be read now. The value is the last one. */
  readonly problem?: string
  readonly isForbidden?: true
}

interface Watch {
  readonly id: number
  readonly view: string
  readonly query: object
  readonly listeners: Set<() => void>
  number: number
  seen: Seen<Value>
}

interface News {
  readonly id: number
  readonly number: number
  readonly value?: Value
  readonly patch?: Value
  readonly problem?: string
  readonly isForbidden?: true
}

const firstRetryMs = 250
const longestRetryMs = 4_000
/** The server says something each second. */
const silentMs = 2_500

export class FeedClient {
  readonly #url: URL
  readonly #watches = new Map<string, Watch>()
  readonly #byId = new Map<number, Watch>()
  readonly #onChange = new Set<() => void>()
  #socket: WebSocket | undefined
  #nextId = 1
  #retryMs = firstRetryMs
  /** When the server was last heard, by the clock of `performance`. */
  #heardAt = performance.now()
  #lookedAt = performance.now()
  #isLost = false

  constructor(url: URL) {
    this.#url = new URL(url)
    this.#url.protocol = url.protocol === 'https:' ? 'wss:' : 'ws:'
    this.#connect()
    setInterval(() => this.#look(), silentMs / 5)
  }

  /** Milliseconds since the server was last heard. Undefined while it is heard. */
  get silentForMs(): number | undefined {
    return this.#isLost ? performance.now() - this.#heardAt : undefined
  }

  /** For `useSyncExternalStore`: calls back when the connection is lost, each second of silence, and when it is back. */
  readonly onConnection = (listener: () => void): (() => void) => {
    this.#onChange.add(listener)
    return () => this.#onChange.delete(listener)
  }

  watch(view: string, query: object, listener: () => void): () => void {
    const key = keyOf(view, query)
    let watch = this.#watches.get(key)
    if (watch === undefined) {
      watch = { id: this.#nextId++, view, query, listeners: new Set(), number: -1, seen: {} }
      this.#watches.set(key, watch)
      this.#byId.set(watch.id, watch)
      this.#ask(watch)
    }
    const { listeners, id } = watch
    listeners.add(listener)
    return () => {
      listeners.delete(listener)
      // A page that changes often watches the same view again at once.
      setTimeout(() => this.#end(key, id), 0)
    }
  }

  seen(view: string, query: object): Seen<Value> {
    return this.#watches.get(keyOf(view, query))?.seen ?? nothing
  }

  #end(key: string, id: number): void {
    const watch = this.#byId.get(id)
    if (watch === undefined || watch.listeners.size > 0) return
    this.#watches.delete(key)
    this.#byId.delete(id)
    this.#send({ unwatch: id })
  }

  #connect(): void {
    const socket = new WebSocket(this.#url)
    this.#socket = socket
    socket.onopen = () => {
      this.#retryMs = firstRetryMs
      for (const watch of this.#byId.values()) this.#ask(watch)
    }
    socket.onmessage = ({ data }) => this.#hear(JSON.parse(String(data)) as Partial<News>)
    socket.onclose = () => {
      checkSignIn()
      setTimeout(() => this.#connect(), this.#retryMs)
      this.#retryMs = Math.min(2 * this.#retryMs, longestRetryMs)
    }
  }

  #ask({ id, view, query }: Watch): void {
    this.#send({ watch: id, view, query })
  }

  #send(message: object): void {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message))
  }

  #hear({ id, number = 0, value, patch, problem, isForbidden }: Partial<News>): void {
    this.#heardAt = performance.now()
    if (this.#isLost) this.#look()
    const watch = id === undefined ? undefined : this.#byId.get(id)
    if (watch === undefined) return
    if (patch !== undefined && number !== watch.number + 1) {
      this.#ask(watch)
      return
    }
    const last = watch.seen.value
    if (problem !== undefined)
      watch.seen = { ...(last && { value: last }), problem, ...(isForbidden && { isForbidden }) }
    else if (value !== undefined) watch.seen = { value }
    else if (patch !== undefined) watch.seen = { value: patched(last ?? {}, patch) }
    watch.number = number
    for (const listener of watch.listeners) listener()
  }

  #look(): void {
    const wasLost = this.#isLost
    const now = performance.now()
    // What came while this page stood still is heard after this look.
    if (now - this.#lookedAt > silentMs) this.#heardAt = Math.max(this.#heardAt, now - silentMs / 2)
    this.#lookedAt = now
    this.#isLost = now - this.#heardAt > silentMs
    if (this.#isLost || wasLost) for (const listener of this.#onChange) listener()
  }
}

const nothing: Seen<Value> = {}

function keyOf(view: string, query: object): string {
  return `${view} ${JSON.stringify(query)}`
}
