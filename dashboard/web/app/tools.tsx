/** The search and the list of keys, which are loaded when they are opened for the first time. */
import { useNavigate } from '@tanstack/react-router'
import { lazy, type ReactNode, Suspense, useState } from 'react'
import { useReport } from '../components/report.tsx'
import { act, useView } from '../feed/index.ts'
import { useKeys } from '../keys/keys.ts'
import { noParams, pagesFor, runtimeActors, showsApplication } from './pages.ts'

const loadSearch = () => import('./search.tsx')
const loadKeys = () => import('./keys-dialog.tsx')
const Search = lazy(async () => ({ default: (await loadSearch()).Search }))
const KeysDialog = lazy(async () => ({ default: (await loadKeys()).KeysDialog }))

/** If they cannot be loaded now, opening them tries again. */
export function loadTools(): void {
  for (const load of [loadSearch, loadKeys]) load().catch(() => undefined)
}

export function Tools(): ReactNode {
  const [open, setOpen] = useState<'search' | 'keys'>()
  const navigate = useNavigate()
  const report = useReport()
  const { value: overview } = useView('overview')
  const clearFaults = (): void => report(() => act('DELETE', '/api/faults?wait=true'))
  useKeys([
    { key: '/', words: 'search', act: () => setOpen('search') },
    ...pagesFor(overview).map(({ key, title, to }) => ({
      key: `g ${key}`,
      words: title,
      act: () => void navigate({ to, params: noParams }),
    })),
    { key: 'g a', words: 'Runtime actors', act: () => void navigate(runtimeActors) },
    { key: 'g r', words: 'Traces', act: () => void navigate({ to: '/traces/{-$trace}', params: noParams }) },
    ...(showsApplication(overview) ? [] : [{ key: 'R', words: 'clear injected faults', act: clearFaults }]),
    { key: '?', words: 'show keyboard shortcuts', act: () => setOpen('keys') },
  ])
  const close = () => setOpen(undefined)
  return (
    <Suspense>
      {open === 'search' ? (
        <Search close={close} />
      ) : (
        <button
          type="button"
          className="flex items-center gap-2 text-ink2 hover:text-ink"
          onClick={() => setOpen('search')}
        >
          Search <kbd className="rounded-node border border-rule2 px-1 font-code">/</kbd>
        </button>
      )}
      {open === 'keys' && <KeysDialog close={close} />}
    </Suspense>
  )
}
