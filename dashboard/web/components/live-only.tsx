/** What no recording tells, with the way to the present. */

import { isApplication } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { useView } from '../feed/index.ts'
import { useTimeSelection } from '../time-selection/selection.ts'
import { ViewBoundary } from './view-boundary.tsx'

export function LiveOnly({ title }: { readonly title: string }): ReactNode {
  const { goLive } = useTimeSelection()
  const { value } = useView('overview')
  return (
    <p className="py-3 text-ink2">
      {title} {/* A saved recording has no present. */}
      {value?.recorded === undefined && (
        <button type="button" className="underline underline-offset-2 hover:text-ink" onClick={goLive}>
          Go live
        </button>
      )}
    </p>
  )
}

interface PageProps {
  readonly name: string
  /** What the page says in the past. */
  readonly unavailable: string
  readonly children: (hasApplication: boolean) => ReactNode
}

/** A page about an application or its data, which no recording has. */
export function LiveOnlyPage({ name, unavailable, children }: PageProps): ReactNode {
  const { isLive } = useTimeSelection()
  const news = useView('overview')
  return (
    <div className="px-6 pt-3 pb-4">
      <h1 className="sr-only">{name}</h1>
      {news.value === undefined ? (
        <ViewBoundary news={news} reading={`Loading ${name.toLowerCase()}`}>
          {() => null}
        </ViewBoundary>
      ) : isLive && news.value.recorded === undefined ? (
        children(isApplication(news.value))
      ) : (
        <LiveOnly title={unavailable} />
      )}
    </div>
  )
}
