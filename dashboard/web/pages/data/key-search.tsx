/** The form that searches keys by prefix, or actors by an index. */
import { printable } from '@synod/cluster/printable'
import { type ReactNode, useEffect, useId, useState } from 'react'
import type { IndexView } from '../../../server/data/data.view.ts'
import { Button } from '../../components/button.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'

const control = 'h-[26px] min-w-0 flex-1 rounded-control border border-edge'

export function ActorSearch({ type }: { readonly type: string }): ReactNode {
  const { indexes = [], problem } = useView('indexes', { type }).value ?? {}
  return (
    <KeySearch indexes={indexes}>
      {problem !== undefined && (
        <p className="text-ink2">The search by index is unavailable: {printable(problem)}.</p>
      )}
    </KeySearch>
  )
}

function definitionText({ fields, isUnique, isMultiEntry }: IndexView): string {
  const source = fields === undefined ? 'the result of a function' : printable(fields.join(', '))
  return `${isUnique ? 'Unique index' : 'Index'} on ${source}${isMultiEntry ? ', with an entry for each element' : ''}.`
}

interface Props {
  readonly indexes: readonly IndexView[]
  readonly children?: ReactNode
}

export function KeySearch({ indexes, children }: Props): ReactNode {
  const [{ index: searchedIndex = '', value = '', prefix = '' }, setFilters] = useFilters('/data')
  const searchedText = searchedIndex === '' ? prefix : value
  const [index, setIndex] = useState(searchedIndex)
  const [text, setText] = useState(searchedText)
  const hintId = useId()
  // The browser's history changes the search too.
  useEffect(() => {
    setIndex(searchedIndex)
    setText(searchedText)
  }, [searchedIndex, searchedText])
  // A link may name an index that the type lacks.
  const names = [...new Set([...indexes.map(({ name }) => name), searchedIndex])].filter(name => name !== '')
  const isByKey = index === ''
  const selected = indexes.find(({ name }) => name === index)
  return (
    <form
      className="max-w-md space-y-2 py-2"
      onSubmit={event => {
        event.preventDefault()
        setFilters({ index, prefix: isByKey ? text : '', value: isByKey ? '' : text, after: undefined })
      }}
    >
      {names.length > 0 && (
        <label className="flex items-center gap-2">
          <span className="shrink-0 text-ink2">Find by</span>
          <select
            value={index}
            onChange={({ target }) => setIndex(target.value)}
            className={`${control} bg-paper px-1`}
          >
            <option value="">key prefix</option>
            <optgroup label="Indexes">
              {names.map(name => (
                <option key={name} value={name}>
                  {printable(name)}
                </option>
              ))}
            </optgroup>
          </select>
        </label>
      )}
      <div className="flex gap-2">
        <input
          aria-label={isByKey ? 'Key prefix' : 'Index value'}
          aria-describedby={isByKey ? undefined : hintId}
          placeholder={isByKey ? 'key prefix' : 'value'}
          value={text}
          onChange={({ target }) => setText(target.value)}
          maxLength={1_024}
          autoComplete="off"
          autoCapitalize="off"
          spellCheck={false}
          className={`${control} px-2`}
        />
        <Button type="submit">Find</Button>
      </div>
      {!isByKey && (
        <p id={hintId} className="text-ink2">
          {selected !== undefined && <span className="block text-ink">{definitionText(selected)}</span>}
          The exact text, a number, a time like <span className="whitespace-nowrap">2027-01-31T12:00Z</span>,
          or leading elements like ["acme", 12].
        </p>
      )}
      {children}
    </form>
  )
}
