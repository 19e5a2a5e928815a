/** The body of a panel that shows a view: it says that it is loading, why it cannot be read, and since when it is old. */
import type { ReactNode } from 'react'
import type { Seen as News } from '../feed/feed.ts'
import { useSilence } from '../feed/index.ts'
import { Loading, Problem } from './panel.tsx'
import { Sign } from './sign.tsx'

interface Props<Value> {
  readonly news: News<Value>
  /** What is being read, for the time until it is there. */
  readonly reading: string
  readonly lines?: number
  readonly children: (value: Value) => ReactNode
}

export function Seen<Value>({ news: { value, problem }, reading, lines, children }: Props<Value>): ReactNode {
  const silence = useSilence()
  if (value === undefined) {
    if (problem === undefined) return <Loading reading={reading} {...(lines !== undefined && { lines })} />
    return <Problem title={problem}>Retrying every few seconds.</Problem>
  }
  const why = silence === undefined ? problem : `Last update ${silence} s ago`
  return (
    <>
      {why !== undefined && (
        <p className="flex items-center gap-2 py-1 text-warntext" role="status">
          <Sign level="warn" /> {why} <span className="text-ink2">Showing the last known state.</span>
        </p>
      )}
      <div className={why === undefined ? 'contents' : 'opacity-60'}>{children(value)}</div>
    </>
  )
}
