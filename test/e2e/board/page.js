/** The page of `server.ts`. It records every render, for the test to inspect. */
import { createElement as element } from 'react'
import { createRoot } from 'react-dom/client'
import { createClient, withOptimisticUpdate } from '../../../library/src/browser/index.ts'
import { useConnection, useQuery } from '../../../library/src/browser/react.ts'

globalThis.renders = []
globalThis.tokens = 0

const client = createClient({
  url: new URLSearchParams(location.search).getAll('port').map(port => `ws://127.0.0.1:${port}/live`),
  timeoutMs: 300_000,
  token() {
    globalThis.tokens += 1
    return String(Date.now() + 12_000)
  },
})
const save = withOptimisticUpdate(client.save, (store, text) => store.updateAll(client.note, () => text))
globalThis.move = client.move

function Board() {
  const columns = [useQuery(client.cards, 'todo'), useQuery(client.cards, 'done')]
  const note = useQuery(client.note)
  const { status, pendingMutations } = useConnection(client)
  if ([...columns, note].some(({ data }) => data === undefined)) return 'Loading'
  globalThis.renders.push({
    cards: columns
      .flatMap(({ data }) => data)
      .sort()
      .join(''),
    hasLaggingColumn: columns[0].isStale !== columns[1].isStale,
    text: note.data,
  })
  return element(
    'div',
    null,
    element('output', null, `${status}, ${pendingMutations} pending`),
    element('p', null, columns.map(({ data }) => data.join('')).join('|')),
    element('textarea', { value: note.data, onChange: ({ target }) => save(target.value) }),
  )
}

createRoot(document.querySelector('main')).render(element(Board))
