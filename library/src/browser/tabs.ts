/** The tabs of an origin share their cookies, but a WebSocket keeps those of its handshake. So they report each change (LQ61). */

/** A message is one of these, or the `user` of a `welcome`. */
export const credentialsChanged = 'changed'
export const pageOpened = 'opened'
export const signedOut = 'signedOut'

export interface Tabs {
  post(message: string): void
  /** Returns the function that stops it. */
  listen(listener: (message: string) => void): () => void
  /** The `user` of the latest `welcome` of any tab, including closed ones. Empty if it is unknown. Pass a value to replace it. */
  lastUser(user?: string): string
}

/** One for the page, so that its own clients do not receive its messages. A server has no `location`, and no tabs. */
let channel: InstanceType<typeof BroadcastChannel> | undefined

export const tabsOf = (endpoint = ''): Tabs => ({
  lastUser(user) {
    try {
      if (channel && user !== undefined) localStorage.setItem(`synod.user ${endpoint}`, user)
      return (channel && localStorage.getItem(`synod.user ${endpoint}`)) ?? ''
    } catch {
      // The browser's settings can forbid storage.
      return ''
    }
  },
  post: message => channel?.postMessage(message),
  listen(listener) {
    const onMessage = (event: Event): void => listener((event as MessageEvent).data)
    if (Reflect.get(globalThis, 'location') && 'BroadcastChannel' in globalThis)
      channel ??= new BroadcastChannel('synod.session')
    channel?.addEventListener('message', onMessage)
    return () => channel?.removeEventListener('message', onMessage)
  },
})
