/** Finds pages, groups, nodes and faults by name; orders, keys, events and actors as the server remembers them. */
import { Autocomplete } from '@base-ui/react/autocomplete'
import { printable } from '@synod/cluster/printable'
import { useNavigate } from '@tanstack/react-router'
import { type ReactNode, useEffect, useState } from 'react'
import type { SearchView } from '../../server/search/search.view.ts'
import { timeOfDay } from '../components/numbers.ts'
import { readView, useView } from '../feed/index.ts'
import { kinds } from '../pages/faults/draft.ts'
import { parseRunId } from '../pages/workflows/run-parts.tsx'
import { useTimeSelection } from '../time-selection/selection.ts'
import { noParams, pagesFor, runtimeActors, showsApplication } from './pages.ts'

interface Found {
  readonly words: string
  readonly note: string
  readonly open: () => void
}

/** Whoever types has not asked yet. */
const typingMs = 200

export function Search({ close }: { readonly close: () => void }): ReactNode {
  const [text, setText] = useState('')
  const wanted = text.trim()
  const places = usePlaces()
  const { found: recorded, isReading, problem } = useRecorded(useSettled(wanted))
  const named = places.filter(({ words }) => words.toLowerCase().includes(wanted.toLowerCase()))
  const found = wanted === '' ? places : [...named, ...recorded]
  return (
    <Autocomplete.Root
      items={found}
      filter={null}
      value={text}
      onValueChange={setText}
      itemToStringValue={({ words }) => words}
      autoHighlight="always"
      open
      onOpenChange={isOpen => isOpen || close()}
    >
      <Autocomplete.Input
        autoFocus
        aria-label="Search"
        placeholder="Order, key, node, event"
        className="h-[26px] w-80 rounded-control border border-edge bg-paper px-2"
      />
      <Autocomplete.Portal>
        <Autocomplete.Positioner sideOffset={4} className="z-10">
          <Autocomplete.Popup className="w-(--anchor-width) rounded-node border border-edge bg-paper">
            <Autocomplete.Empty>
              <p className="px-3 py-2 text-ink2">{isReading ? 'Searching' : (problem ?? 'No results')}</p>
            </Autocomplete.Empty>
            <Autocomplete.List className="max-h-80 overflow-y-auto py-1">
              {({ words, note, open }: Found) => (
                <Autocomplete.Item
                  key={`${note} ${words}`}
                  value={words}
                  onClick={() => {
                    open()
                    close()
                  }}
                  className="flex h-[26px] cursor-default items-center px-3 outline-none data-highlighted:bg-wash"
                >
                  <span className="truncate">{words}</span>
                  <span className="ml-auto pl-3 text-ink3">{note}</span>
                </Autocomplete.Item>
              )}
            </Autocomplete.List>
          </Autocomplete.Popup>
        </Autocomplete.Positioner>
      </Autocomplete.Portal>
    </Autocomplete.Root>
  )
}

function usePlaces(): readonly Found[] {
  const navigate = useNavigate()
  const { value } = useView('overview')
  const names = Object.keys({ ...value?.groups, ...value?.replicaSets })
  const groups = names.map(group => ({
    words: group,
    note: value?.groups[group] === undefined ? 'replica set' : 'group',
    open: () => void navigate({ to: '/groups/{-$group}/{-$slot}', params: { group } }),
  }))
  const nodes = Object.keys(value?.nodes ?? {}).map(node => ({
    words: node,
    note: 'node',
    open: () => void navigate({ to: '/nodes/{-$node}', params: { node } }),
  }))
  const faults = Object.entries(kinds).map(([fault, words]) => ({
    words,
    note: 'fault',
    open: () => void navigate({ to: '/faults/{-$story}', params: {}, search: { fault } }),
  }))
  const titles = pagesFor(value).map(({ title, to }) => ({
    words: title,
    note: 'page',
    open: () => void navigate({ to, params: noParams }),
  }))
  const actors = { words: 'Runtime actors', note: 'page', open: () => void navigate(runtimeActors) }
  return [...groups, ...nodes, ...titles, actors, ...(showsApplication(value) ? [] : faults)]
}

/** The text as soon as it has not changed for a moment. */
function useSettled(text: string): string {
  const [settled, settle] = useState('')
  useEffect(() => {
    const timer = setTimeout(() => settle(text), typingMs)
    return () => clearTimeout(timer)
  }, [text])
  return settled
}

interface Recorded {
  readonly found: readonly Found[]
  readonly isReading: boolean
  /** Why the recordings cannot be searched. */
  readonly problem?: string | undefined
}

/** From the recordings. */
function useRecorded(text: string): Recorded {
  const navigate = useNavigate()
  const { show } = useTimeSelection()
  const [read, setRead] = useState<{
    readonly text: string
    readonly value?: SearchView
    readonly problem?: string
  }>({ text: '' })
  useEffect(() => {
    if (text === '') return
    let isWanted = true
    readView('search', { text }).then(
      value => isWanted && setRead({ text, value }),
      (error: Error) => isWanted && setRead({ text, problem: error.message }),
    )
    return () => {
      isWanted = false
    }
  }, [text])
  const { requests = {}, events = {}, actors = {} } = read.value ?? {}
  const found = [
    ...Object.entries(requests).map(([id, { title, atMs }]) => ({
      words: title,
      note: timeOfDay(atMs),
      open: () => void navigate({ to: '/traces/{-$trace}', params: { trace: id } }),
    })),
    ...Object.values(actors).map(name => ({
      words: printable(name),
      note: 'actor',
      open: () => void navigate({ to: '/data', search: parseRunId(name) }),
    })),
    ...Object.entries(events).map(([, { text, atMs }]) => ({
      words: text,
      note: timeOfDay(atMs),
      open: () => show({ at: atMs }),
    })),
  ]
  return { found: text === '' ? [] : found, isReading: read.text !== text, problem: read.problem }
}
