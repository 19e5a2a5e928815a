import { type ReactNode, useState } from 'react'
import type { Category } from '../api.ts'
import { client } from './client.ts'
import { Form } from './form.tsx'
import { Lots } from './lots.tsx'

const categories: readonly Category[] = ['Art', 'Books', 'Music']

export function App(): ReactNode {
  const [user, setUser] = useState(sessionStorage.getItem('user'))
  function changeUser(name: string): void {
    sessionStorage.setItem('user', name)
    // This discards the results of the previous user, and fetches a new token.
    client.$reconnect()
    setUser(name)
  }
  return (
    <>
      <header>
        <h1>Auction</h1>
        {user && (
          <button type="button" onClick={() => changeUser('')}>
            Sign out {user}
          </button>
        )}
      </header>
      {user ? (
        <Market />
      ) : (
        <section>
          <h2>Mock sign-in</h2>
          <p>Choose any name of letters and digits. There is no password.</p>
          <Form button="Sign in" onSubmit={fields => changeUser(String(fields.get('user')))}>
            <label>
              Name <input name="user" required pattern="\w+" maxLength={20} />
            </label>
          </Form>
        </section>
      )}
    </>
  )
}

function Market(): ReactNode {
  const [category, setCategory] = useState<Category>('Art')
  const [isOpen, setOpen] = useState(true)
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
      </nav>
      <Lots key={`${category} ${isOpen}`} category={category} isOpen={isOpen} />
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
