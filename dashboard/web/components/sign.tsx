/** Signs of a state. Colour never stands alone, so each has a shape. */
import type { ReactNode } from 'react'

export type Level = 'fine' | 'warn' | 'bad'

const titles: Readonly<Record<Level, string>> = { fine: 'OK', warn: 'warning', bad: 'critical' }

export function Sign({ level, size = 14 }: { readonly level: Level; readonly size?: number }): ReactNode {
  return (
    <svg
      width={size}
      height={size}
      viewBox="0 0 14 14"
      role="img"
      aria-label={titles[level]}
      className="shrink-0"
    >
      {level === 'fine' && <path d="M2 7.5 5.5 11 12 3.5" fill="none" stroke="var(--ink)" strokeWidth="2" />}
      {level === 'warn' && (
        <>
          <path d="M7 .8 13.6 13H.4Z" fill="var(--warn)" />
          <path d="M7 5v4M7 10.2v1.6" stroke="var(--paper)" strokeWidth="1.6" />
        </>
      )}
      {level === 'bad' && (
        <>
          <rect width="14" height="14" rx="1.5" fill="var(--bad)" />
          <path d="m4 4 6 6m0-6-6 6" stroke="var(--paper)" strokeWidth="2" />
        </>
      )}
    </svg>
  )
}
