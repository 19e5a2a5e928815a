/** The hatching for downtime. Any chart can use it, because the timeline is on every page. */
import type { ReactNode } from 'react'

export const hatch = 'url(#hatch)'
/** For an ongoing failure. */
export const badHatch = 'url(#hatch-bad)'

export function HatchPatterns(): ReactNode {
  return (
    <svg width="0" height="0" className="absolute" aria-hidden="true">
      <defs>
        <Lines id="hatch" colour="var(--rule2)" />
        <Lines id="hatch-bad" colour="color-mix(in srgb, var(--bad) 45%, transparent)" />
      </defs>
    </svg>
  )
}

function Lines({ id, colour }: { readonly id: string; readonly colour: string }): ReactNode {
  return (
    <pattern id={id} width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
      <line x1="0.5" y1="0" x2="0.5" y2="6" stroke={colour} strokeWidth="1" />
    </pattern>
  )
}
