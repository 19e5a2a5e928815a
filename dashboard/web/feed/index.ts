/** What the server tells, and what a page can do. */
import { createContext, useCallback, useContext, useSyncExternalStore } from 'react'
import type { QueryOf, ValueOf, ViewName } from '../../server/views/index.ts'
import type { FeedClient, Seen } from './feed.ts'
import { noteAction } from './repeats.ts'
import { addressOf } from './root.ts'
import { leaveIfSignedOut } from './sign-in.ts'

const Context = createContext<FeedClient | undefined>(undefined)
export const FeedProvider = Context.Provider

function useFeed(): FeedClient {
  const feed = useContext(Context)
  if (feed === undefined) throw new Error('this component must be inside a feed provider')
  return feed
}

/**
 * Follows a view while the component is shown. The value is undefined until the first one has arrived. Parts that did
 * not change stay the same objects.
 */
export function useView<Name extends ViewName>(
  name: Name,
  query: Partial<QueryOf<Name>> = {},
): Seen<ValueOf<Name>> {
  const feed = useFeed()
  const text = JSON.stringify(query)
  const watch = useCallback(
    (listener: () => void) => feed.watch(name, JSON.parse(text) as object, listener),
    [feed, name, text],
  )
  return useSyncExternalStore(watch, () => feed.seen(name, JSON.parse(text) as object)) as Seen<ValueOf<Name>>
}

/** Whole seconds since the server was last heard. Undefined while it is heard. */
export function useSilence(): number | undefined {
  const feed = useFeed()
  return useSyncExternalStore(feed.onConnection, () => {
    const { silentForMs } = feed
    return silentForMs === undefined ? undefined : Math.floor(silentForMs / 1_000)
  })
}

/** Reads a view once. Throws the server's reason. */
export async function readView<Name extends ViewName>(
  name: Name,
  query: Partial<QueryOf<Name>>,
): Promise<ValueOf<Name>> {
  const values = Object.entries(query)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => [key, String(value)])
  return answerOf(await fetch(addressOf(`/api/views/${name}?${new URLSearchParams(values)}`)))
}

/** Sends an action: `act('POST', '/api/faults', { kind: 'kill', node: 'n1' })`. Throws the server's reason. */
export async function act<Answer>(method: 'POST' | 'DELETE', path: string, body?: object): Promise<Answer> {
  noteAction()
  const answer = await fetch(addressOf(path), {
    method,
    ...(body !== undefined && {
      body: JSON.stringify(body),
      headers: { 'Content-Type': 'application/json' },
    }),
  })
  return answerOf(answer)
}

async function answerOf<Answer>(answer: Response): Promise<Answer> {
  leaveIfSignedOut(answer)
  const text = await answer.text()
  if (answer.ok) return (text === '' ? undefined : JSON.parse(text)) as Answer
  throw new Error(detailIn(text) ?? `the server returned HTTP ${answer.status}`)
}

function detailIn(text: string): string | undefined {
  try {
    return (JSON.parse(text) as { detail?: string }).detail
  } catch {
    return undefined
  }
}
