/** Keeps a client and the client of Better Auth on the same user. It imports nothing from Better Auth, which is optional. */
import { backoffMs } from './connection.ts'
import { internalsOf } from './extensions.ts'
import { signedOut, tabs } from './tabs.ts'
import type { ClientControl } from './types.ts'

interface Session {
  readonly data: { readonly user: { readonly id: string } } | null
  readonly error: unknown
  readonly isPending: boolean
  readonly isRefetching: boolean
}

interface SessionAtom {
  get(): Session
  set(session: Session): void
  listen(listener: (session: Session) => void): unknown
}

interface AuthResponse {
  readonly data: (Partial<Session['data']> & { readonly token?: unknown; readonly session?: unknown }) | null
  readonly request: { readonly url: URL | string }
}

/**
 * Returns a plugin for `createAuthClient` of Better Auth. After a sign-in or a sign-out in any tab, `client` and `useSession` both
 * change to the new user. A request for the session that fails is retried.
 *
 * @example
 * const authClient = createAuthClient({ plugins: [followSession(client)] })
 */
export function followSession(client: ClientControl): { readonly id: 'synod' } {
  const own = internalsOf(client).client
  let session: SessionAtom
  let refetch: () => void
  /** Null if the user is signed out, and undefined until that is known. */
  let userId: string | null | undefined
  let lastIdentity: string | undefined
  let onVerified: (() => void) | undefined
  let failures = 0
  let timer: ReturnType<typeof setTimeout> | undefined

  /** The page must not show the previous user while it waits for the session. */
  function discardSession(): void {
    session.set({ ...session.get(), data: null, isPending: true })
    refetch()
  }

  function onSession({ data, error, isPending, isRefetching }: Session): void {
    if (isPending || isRefetching) return
    clearTimeout(timer)
    failures = error ? failures + 1 : 0
    if (error) {
      timer = setTimeout(refetch, backoffMs(failures))
      // These retries outlast the client, so they must not keep Node.js alive.
      Object(timer).unref?.()
    } else {
      const previous = userId
      userId = data?.user.id ?? null
      own.verifyUser = verifyUser
      if (previous !== undefined && previous !== userId) own.reconnect(false)
      else onVerified?.()
    }
  }

  /** [LQ61] A redirect may have replaced the cookie before the handshake. `refetch` aborts any earlier request. */
  function verifyUser(callback: () => void): void {
    onVerified = callback
    refetch()
  }

  function onIdentity(current: string | undefined): void {
    if (lastIdentity && current) (current === signedOut ? refetch : discardSession)()
    lastIdentity = current
  }

  /** It runs before the call of Better Auth resolves, so that a mutation which follows that call has the new user. */
  function onSuccess({ data, request }: AuthResponse): void {
    const route = String(request.url).split('?')[0]?.split('/').at(-1)
    const id = route === 'sign-out' ? null : data?.token || data?.session ? data.user?.id : undefined
    if (route === 'get-session' || id === undefined || id === userId) return
    userId = id
    client.$reconnect()
    discardSession()
  }

  const plugin = {
    id: 'synod' as const,
    fetchPlugins: [{ id: 'synod', name: 'Synod', hooks: { onSuccess } }],
    getActions(_: unknown, store: { atoms: { session: SessionAtom }; notify(signal: string): void }) {
      session = store.atoms.session
      refetch = () => store.notify('$sessionSignal')
      session.listen(onSession)
      own.identity.subscribe(onIdentity)
      tabs.listen(refetch)
      return {}
    },
  }
  return plugin
}
