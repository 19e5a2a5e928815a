/** The tabs of an origin share their cookies, but a WebSocket keeps those of its handshake. So they report each change (LQ61). */

/** A message is one of these, or the `user` of a `welcome`. */
export const credentialsChanged = 'changed'
export const signedOut = 'signedOut'

export interface Tabs {
  post(message: string): void
  /** Returns the function that stops it. */
  listen(listener: (message: string) => void): () => void
  /** Two calls return the same number only if this tab has had the focus from the first to the second. */
  focusPeriod(): number
}

const page = globalThis as Partial<EventTarget> & { readonly document?: { hasFocus?(): boolean } }
/** A page can return from the back/forward cache, or from behind another app, without a `blur`. */
const leaveEvents = ['blur', 'pagehide', 'visibilitychange']
/** One for the page, so that its own clients do not receive its messages. A server has no `location`, and no tabs. */
let channel: (InstanceType<typeof BroadcastChannel> & { unref?(): unknown }) | undefined
let period = 0
const endPeriod = (): number => ++period

export const tabs: Tabs = {
  post: message => channel?.postMessage(message),
  listen(listener) {
    const onMessage = (event: Event): void => listener((event as MessageEvent).data)
    if (Reflect.get(globalThis, 'location') && 'BroadcastChannel' in globalThis)
      channel ??= new BroadcastChannel('synod.session')
    // A test environment can give Node.js a `location`. The channel would then keep the process alive.
    channel?.unref?.()
    channel?.addEventListener('message', onMessage)
    return () => channel?.removeEventListener('message', onMessage)
  },
  focusPeriod() {
    for (const name of leaveEvents) page.addEventListener?.(name, endPeriod)
    // A web worker has the cookies of the tabs, but never the focus.
    const isWorker = 'WorkerGlobalScope' in globalThis && Reflect.get(globalThis, 'location')
    return isWorker || page.document?.hasFocus?.() === false ? endPeriod() : period
  },
}
