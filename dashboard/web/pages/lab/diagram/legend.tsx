/** The marks of the score. */
import type { ReactNode } from 'react'

const marks: readonly (readonly [string, ReactNode])[] = [
  [
    'delivered',
    <path key="a" d="M2 13 36 5" stroke="var(--ink)" strokeWidth="1.75" markerEnd="url(#lab-head)" />,
  ],
  ['in flight', <path key="w" d="M2 9H37" stroke="var(--ink3)" markerEnd="url(#lab-open-head)" />],
  [
    'timeout (1 s)',
    <g key="s" stroke="var(--ink)">
      <path d="M9 11h22" strokeWidth="2.5" strokeDasharray="2.5 4" />
      <path d="M34 5v11" strokeWidth="2" />
    </g>,
  ],
  [
    'written to disk',
    <g key="d" stroke="var(--ink)">
      <path d="M10 1v16" strokeWidth="2.5" />
      <path d="M10 4H38V14H10" fill="none" strokeDasharray="4 2.5" />
    </g>,
  ],
]

export function Legend(): ReactNode {
  return (
    <ul aria-label="Legend" className="mt-6 grid grid-cols-2 gap-y-1.5 border-rule border-t pt-3 text-ink2">
      {marks.map(([words, mark]) => (
        <li key={words} className="flex items-center gap-3">
          <svg width="40" height="18" aria-hidden="true">
            {mark}
          </svg>
          {words}
        </li>
      ))}
    </ul>
  )
}
