import { type ReactNode, useState } from 'react'
import type { Category } from '../api.ts'
import { authClient, client } from './client.ts'
import { FailedBids } from './failed-bids.tsx'
import { Form } from './form.tsx'
import { Lots } from './lots.tsx'
import { MyLots } from './my-lots.tsx'
import { SearchResults } from './search.tsx'
import { SignIn } from './sign-in.tsx'
import { Total } from './total.tsx'

const categories: readonly Category[] = ['Art', 'Books', 'Music']

export function App(): ReactNode {
  const { data, error, isPending } = authClient.useSession()
  // After an error, the user may well be signed in. `followSession` repeats the request.
  const isUnknown = isPending || error !== null
  const signOut = (): Promise<unknown> => authClient.signOut({}, { throw: true })
  return (
    <>
      <header>
        <h1>Auction</h1>
        {data && <Form button={`Sign out ${data.user.name}`} onSubmit={signOut} />}
      </header>
      {data && <Market key={data.user.id} />}
      {!data && isUnknown && <p role="status">Connecting to the auction…</p>}
      {/* A hidden form keeps its input while Better Auth checks the session again. */}
      {!data && (
        <div hidden={isUnknown}>
          <SignIn />
        </div>
      )}
    </>
  )
}

function Market(): ReactNode {
  const [category, setCategory] = useState<Category>('Art')
  const [isOpen, setOpen] = useState(true)
  const [text, setText] = useState('')
  const sell = (fields: FormData): Promise<string> =>
    client.sell({ category, title: String(fields.get('title')), minutes: Number(fields.get('minutes')) })
  return (
    <>
      <FailedBids />
      <MyLots relation="won" />
      <nav aria-label="Filter">
        {categories.map(name => (
          <button key={name} type="button" aria-pressed={name === category} onClick={() => setCategory(name)}>
            {name}
          </button>
        ))}
        <label>
          <input type="checkbox" checked={!isOpen} onChange={() => setOpen(!isOpen)} /> Closed lots
        </label>
        <input
          type="search"
          aria-label="Search"
          placeholder={`Search in ${category}`}
          maxLength={100}
          value={text}
          onChange={event => setText(event.target.value)}
        />
      </nav>
      {text.trim() === '' ? (
        <Lots key={`${category} ${isOpen}`} category={category} isOpen={isOpen} />
      ) : (
        <SearchResults key={`${category} ${isOpen}`} text={text} category={category} isOpen={isOpen} />
      )}
      <Total category={category} />
      <section>
        <h2>Offer a lot in {category}</h2>
        <Form button="Offer" onSubmit={sell}>
          <label>
            Title <input name="title" required maxLength={60} />
          </label>
          <label>
            Minutes <input name="minutes" type="number" required min={1} max={60} defaultValue={2} />
          </label>
        </Form>
        <MyLots relation="offered" />
      </section>
    </>
  )
}
