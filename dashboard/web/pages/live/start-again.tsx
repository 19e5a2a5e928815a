import type { Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Command } from '../../components/command.tsx'

/** While nobody answers: most often, somebody has stopped the cluster. */
export function StartAgain({ overview: { faultsAllowed } }: { readonly overview: Overview }): ReactNode {
  return (
    <>
      <p className="text-ink2">If the cluster was stopped, restart it with its existing data:</p>
      <div className="mt-1">
        <Command command={`cluster start${faultsAllowed ? ' --faults' : ''}`} />
      </div>
    </>
  )
}
