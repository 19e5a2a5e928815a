/** Renders a view's value, and its loading, error and stale states. */
import type { ReactNode } from 'react'
import type { Seen as News } from '../feed/feed.ts'
import { useSilence } from '../feed/index.ts'
import { Loading, Problem, Unavailable } from './panel.tsx'
import { Sign } from './sign.tsx'

interface Props<Value> {
  readonly news: News<Value>
  /** The loading message. */
  readonly reading: string
  readonly lines?: number
  readonly children: (value: Value) => ReactNode
}

export function ViewBoundary<Value>({
  news: { value, problem, isForbidden },
  reading,
  lines,
  children,
}: Props<Value>): ReactNode {
  const silence = useSilence()
  if (value === undefined) {
    if (problem === undefined) return <Loading reading={reading} {...(lines !== undefined && { lines })} />
    if (isForbidden) return <Unavailable title={`${problem.charAt(0).toUpperCase()}${problem.slice(1)}.`} />
    return <Problem title={problem}>Retrying every few seconds.</Problem>
  }
  const warning = silence === undefined ? problem : `Last update ${silence} s ago`
  return (
    <>
      {warning !== undefined && (
        <p className="flex items-center gap-2 py-1 text-warntext" role="status">
          <Sign level="warn" /> {warning} <span className="text-ink2">Showing the last known state.</span>
        </p>
      )}
      <div className={warning === undefined ? 'contents' : 'opacity-60'}>{children(value)}</div>
    </>
  )
}
