import { type ReactNode, useEffect, useState } from 'react'
import { useQuery, useRoom } from 'synod/react'
import { client } from './client.ts'
import { explain, UserError } from './errors.ts'
import { Form } from './form.tsx'
import { PostItem } from './post.tsx'

const pageSize = 50
/** As in the schemas of the API. */
const limits = { posts: 1_000, files: 4 }
const typingMs = 4_000

export function Room({ id, name, user }: { id: string; name: string; user: string }): ReactNode {
  // One query with a growing limit has no page boundaries, at which a post could be lost or repeated.
  const [limit, setLimit] = useState(pageSize)
  const { data, error } = useQuery(client.posts, { room: id, limit }, { keepPreviousData: true })
  const { others, set, isStale } = useRoom(client.presence, id, { state: { isTyping: false } })
  const [typedAt, setTypedAt] = useState(0)
  useEffect(() => {
    set({ isTyping: typedAt > 0 })
    const timer = setTimeout(setTypedAt, typingMs, 0)
    return () => clearTimeout(timer)
  }, [set, typedAt])

  /** Each tab of a user is a peer of its own. */
  const names = (peers: typeof others): string =>
    [...new Map(peers.map(({ profile }) => [profile.user, profile.name]))]
      .flatMap(([other, name]) => (other === user ? [] : name))
      .join(', ')
  const [online, typing] = [names(others), names(others.filter(({ state }) => state.isTyping))]

  async function send(fields: FormData): Promise<void> {
    setTypedAt(0)
    const chosen = fields.getAll('files').filter((one): one is File => one instanceof File && one.name !== '')
    if (chosen.length > limits.files) throw new UserError(`Attach at most ${limits.files} files.`)
    await client.post({
      room: id,
      text: String(fields.get('text')),
      files: await Promise.all(chosen.map(upload)),
    })
  }
  const leave = (): Promise<void> => client.leave(id).then(() => location.assign('#'))
  return (
    <>
      <header>
        <h2>{name}</h2>
        <Form button="Leave" onSubmit={leave} />
      </header>
      <p role="status" className={isStale ? 'stale' : 'live'}>
        {isStale
          ? 'Connecting…'
          : online
            ? `Online: ${online}`
            : 'Only you are online. To invite others, send them the address of this page.'}
      </p>
      {error && <p role="alert">{explain(error)}</p>}
      {/* The browser keeps a reversed column scrolled to its end. */}
      <div className="posts" role="log" aria-label="Messages">
        <div>
          {data?.next && limit + pageSize <= limits.posts && (
            <button type="button" onClick={() => setLimit(limit + pageSize)}>
              Show earlier messages
            </button>
          )}
          {data?.length === 0 && <p>There are no messages yet.</p>}
          {data?.toReversed().map(({ key, state }) => (
            <PostItem key={key} id={key} post={state} />
          ))}
        </div>
      </div>
      <p className="typing">{typing && `Typing: ${typing}`}</p>
      <Form button="Send" onSubmit={send}>
        <input
          name="text"
          aria-label="Message"
          placeholder="Message"
          autoComplete="off"
          maxLength={2_000}
          onChange={() => setTypedAt(Date.now())}
        />
        <input name="files" type="file" aria-label="Attachments" multiple />
      </Form>
    </>
  )
}

async function upload(file: File): Promise<string> {
  const response = await fetch(`/api/files?name=${encodeURIComponent(file.name)}`, {
    method: 'PUT',
    body: file,
  })
  if (response.ok) return (await response.json()).id
  throw response.status < 500 ? new UserError(await response.text()) : new Error(response.statusText)
}
