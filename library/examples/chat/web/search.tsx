import { type ReactNode, useState } from 'react'
import { useQuery } from 'synod/react'
import { client } from './client.ts'
import { explain } from './errors.ts'
import { PostItem } from './post.tsx'

interface Props {
  readonly text: string
  readonly rooms: readonly { room: string; name: string }[]
  onOpen(): void
}

/** As in the API. */
const pageSize = 20
const maxHits = 1_000

export function SearchResults({ text, rooms, onOpen }: Props): ReactNode {
  const [offset, setOffset] = useState(0)
  const { data, error } = useQuery(client.search, { text, offset })
  const pageButton = (label: string, to: number): ReactNode =>
    to >= 0 &&
    to < Math.min(data?.total ?? 0, maxHits) && (
      <button type="button" onClick={() => setOffset(to)}>
        {label}
      </button>
    )
  return (
    <section aria-label="Search results">
      <header>
        <h2>
          {data ? `${data.total} ${data.total === 1 ? 'result' : 'results'} in your rooms` : 'Searching…'}
        </h2>
        {pageButton('Previous', offset - pageSize)}
        {pageButton('Next', offset + pageSize)}
      </header>
      {error && <p role="alert">{explain(error)}</p>}
      {data?.hits.map(({ key, state }) => (
        <PostItem key={key} id={key} post={state}>
          <a href={`#${state.room}`} onClick={onOpen}>
            in {rooms.find(({ room }) => room === state.room)?.name}
          </a>
        </PostItem>
      ))}
    </section>
  )
}
