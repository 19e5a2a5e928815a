/** `synod/browser`: live queries, mutations and rooms over one WebSocket. It imports nothing from Node.js. */
import { clientOver } from './client.ts'
import type { Transport } from './connection.ts'
import { tabs } from './tabs.ts'
import type { LiveClient, SessionOptions } from './types.ts'

export { followSession } from './better-auth.ts'
export { connectionOf, withOptimisticUpdate } from './extensions.ts'
export type { ArgumentIssue, LiveErrorCode } from './protocol.ts'
export type { JoinedRoom, RoomOptions, RoomPeer, RoomRef, RoomState } from './room-types.ts'
export {
  type ConnectionRef,
  type ConnectionState,
  type LiveClient,
  LiveError,
  type OptimisticStore,
  type QueryRef,
  type QueryState,
} from './types.ts'

/** The options of `createClient`. */
export interface LiveClientOptions extends SessionOptions {
  /**
   * The endpoint of `serve`, absolute or relative to the page. With several, each new connection uses the next one.
   * Default: `/live`.
   */
  readonly url?: string | readonly string[] | undefined
}

/**
 * Creates a client for the `api` that a server passes to `serve`. It connects on first use, and reconnects automatically.
 *
 * @example
 * const client = createClient<typeof api>({ url: '/live', token })
 * client.lot.subscribe({ id }, ({ data, isStale }) => show(data, isStale))
 * await client.bid({ id, amount: 5 })
 */
export function createClient<Api>(options: LiveClientOptions = {}): LiveClient<Api> {
  const urls = [options.url ?? '/live'].flat()
  let count = 0
  const open: Transport['open'] = (hello, onText, onClose) => {
    const { location } = globalThis as { readonly location?: { readonly href: string } }
    const { href } = new URL(urls[count++ % urls.length] as string, location?.href)
    const socket = new WebSocket(href.replace(/^http/, 'ws'))
    socket.onopen = () => socket.send(hello)
    socket.onmessage = ({ data }) => onText(data)
    socket.onclose = socket.onerror = onClose
    return socket
  }
  return clientOver({ open, onResume, tabs }, options)
}

function onResume(listener: () => void): () => void {
  const page = globalThis as Partial<EventTarget> & { readonly document?: { readonly hidden: boolean } }
  const events = ['visibilitychange', 'online']
  const onEvent = (): unknown => page.document?.hidden || listener()
  for (const name of events) page.addEventListener?.(name, onEvent, { capture: true })
  return () => {
    for (const name of events) page.removeEventListener?.(name, onEvent, { capture: true })
  }
}
