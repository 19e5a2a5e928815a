import type { Verdict } from '@synod/cli/lab'
import type { ReactNode } from 'react'

/** The sign of a search without a violation. Only a complete search gets a plain check mark. */
export function ResultSign({ result }: { readonly result: Verdict['result'] | undefined }): ReactNode {
  if (result === 'complete') return <Tick />
  if (result === 'bounded')
    return (
      <span className="-mx-1 inline-flex items-baseline font-normal">
        (<Tick />)
      </span>
    )
  return (
    <span role="img" aria-label="inconclusive" className="w-3.5 shrink-0 text-center text-warntext">
      ?
    </span>
  )
}

/** Nothing was found. */
export function Tick(): ReactNode {
  return (
    <svg
      width="14"
      height="11"
      viewBox="0 0 14 11"
      role="img"
      aria-label="no violation found"
      className="shrink-0"
    >
      <path d="M1.5 5.5 5 9 12 1.5" fill="none" stroke="var(--ink)" strokeWidth="2" />
    </svg>
  )
}

/** It can go wrong. */
export function Cross(): ReactNode {
  return (
    <svg width="14" height="11" viewBox="0 0 14 11" role="img" aria-label="violation" className="shrink-0">
      <path d="m2.5 1.5 8 8m0-8-8 8" fill="none" stroke="var(--bad)" strokeWidth="2" />
    </svg>
  )
}
