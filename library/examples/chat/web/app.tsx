import { type ReactNode, useState, useSyncExternalStore } from 'react'
import { useQuery } from 'synod/react'
import { authClient, client } from './client.ts'
import { explain } from './errors.ts'
import { Form } from './form.tsx'
import { Purge } from './purge.tsx'
import { Room } from './room.tsx'
import { SearchResults } from './search.tsx'
import { SignIn } from './sign-in.tsx'

export function App(): ReactNode {
  const { data, error, isPending } = authClient.useSession()
  // After an error, the user may well be signed in. `followSession` repeats the request.
  const isUnknown = isPending || error !== null
  const signOut = (): Promise<unknown> => authClient.signOut({}, { throw: true })
  return (
    <>
      <header>
        <h1>Chat</h1>
        {data && <Form button={`Sign out ${data.user.name}`} onSubmit={signOut} />}
      </header>
      {data && <Chat key={data.user.id} user={data.user.id} />}
      {!data && isUnknown && <p role="status">Connecting to the chat…</p>}
      {/* A hidden form keeps its input while Better Auth checks the session again. */}
      {!data && (
        <div hidden={isUnknown}>
          <SignIn />
        </div>
      )}
    </>
  )
}

function onNavigation(listener: () => void): () => void {
  addEventListener('hashchange', listener)
  return () => removeEventListener('hashchange', listener)
}

function Chat({ user }: { user: string }): ReactNode {
  const id = useSyncExternalStore(onNavigation, () => location.hash.slice(1))
  const [text, setText] = useState('')
  const { data: rooms, error } = useQuery(client.rooms)
  if (error) return <p role="alert">{explain(error)}</p>
  if (!rooms) return <p role="status">Loading…</p>
  const current = rooms.find(({ room }) => room === id)
  const isSearching = text.trim() !== ''
  const create = async (fields: FormData): Promise<void> => {
    location.hash = await client.create(String(fields.get('name')))
  }
  return (
    <div className="chat">
      <nav aria-label="Your rooms">
        <input
          type="search"
          aria-label="Search"
          placeholder="Search your rooms"
          maxLength={100}
          value={text}
          onChange={event => setText(event.target.value)}
        />
        {rooms
          .toSorted((a, b) => a.name.localeCompare(b.name))
          .map(({ room, name }) => (
            <a key={room} href={`#${room}`} aria-current={room === id} onClick={() => setText('')}>
              {name}
            </a>
          ))}
        <Form button="Create" onSubmit={create}>
          <input name="name" aria-label="New room" placeholder="New room" required maxLength={40} />
        </Form>
        <Purge />
      </nav>
      {isSearching && <SearchResults key={text} text={text} rooms={rooms} onOpen={() => setText('')} />}
      {/* A hidden room keeps its draft and the user's presence. */}
      <section hidden={isSearching}>
        {current && <Room key={id} id={id} name={current.name} user={user} />}
        {!current && id === '' && <p>Choose a room, or create one.</p>}
        {!current && id !== '' && (
          <Form key={id} button="Join the room" onSubmit={() => client.enter(id)}>
            <p>This link invites you to a room.</p>
          </Form>
        )}
      </section>
    </div>
  )
}
