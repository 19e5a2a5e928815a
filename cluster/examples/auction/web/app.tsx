import { type ReactNode, useState } from 'react'
import type { Category } from '../api.ts'
import { authClient, client } from './client.ts'
import { Form } from './form.tsx'
import { Lots } from './lots.tsx'
import { SearchResults } from './search.tsx'
import { SignIn } from './sign-in.tsx'
import { Total } from './total.tsx'

const categories: readonly Category[] = ['Art', 'Books', 'Music']

export function App(): ReactNode {
  const { data, isPending } = authClient.useSession()
  async function signOut(): Promise<void> {
    await authClient.signOut()
    client.$reconnect()
  }
  return (
    <>
      <header>
        <h1>Auction</h1>
        {data && (
          <button type="button" onClick={signOut}>
            Sign out {data.user.name}
          </button>
        )}
      </header>
      {data && <Market />}
      {/* A hidden form keeps its input while Better Auth checks the session again. */}
      {!data && (
        <div hidden={isPending}>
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
          placeholder="Search all lots"
          maxLength={100}
          value={text}
          onChange={event => setText(event.target.value)}
        />
      </nav>
      {text.trim() === '' ? (
        <Lots key={`${category} ${isOpen}`} category={category} isOpen={isOpen} />
      ) : (
        <SearchResults text={text} />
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
      </section>
    </>
  )
}
