/** What no recording tells, with the way to the present. */
import type { ReactNode } from 'react'
import { useView } from '../feed/index.ts'
import { useTimeSelection } from '../time-selection/selection.ts'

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
