/** The dashboard in a browser. Start reading at app/routes.tsx. */
import '@fontsource-variable/ibm-plex-sans/standard.css'
import '@fontsource/ibm-plex-mono/latin-400.css'
import './tokens.css'
import { RouterProvider } from '@tanstack/react-router'
import { StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import { loadAllPages, router } from './app/routes.tsx'
import { FeedClient } from './feed/feed.ts'
import { FeedProvider } from './feed/index.ts'
import { ignoreRepeatedActions } from './feed/repeats.ts'
import { addressOf } from './feed/root.ts'
import { listenToKeys } from './keys/keys.ts'

/** The first page comes first. */
const otherPagesMs = 10_000

const place = document.getElementById('app')
if (place === null) throw new Error('the dashboard root element is missing')
listenToKeys(document)
ignoreRepeatedActions(document)
const feed = new FeedClient(addressOf('/api/feed'))
createRoot(place).render(
  <StrictMode>
    <FeedProvider value={feed}>
      <RouterProvider router={router} />
    </FeedProvider>
  </StrictMode>,
)
setTimeout(loadAllPages, otherPagesMs)
