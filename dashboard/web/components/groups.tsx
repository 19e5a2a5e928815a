/** A group is a colour: by its place in the order of creation, for good. */
import type { ReactNode } from 'react'

const hues = ['var(--g1)', 'var(--g2)', 'var(--g3)', 'var(--g4)']

export interface GroupLook {
  readonly colour: string
  /** Groups 5 to 8 have the colours of the first four, with a stripe of paper in the middle of their lines. */
  readonly isStriped: boolean
}

/** Groups from the ninth on go by their names. */
export function lookOf(place: number): GroupLook {
  const colour = place < 2 * hues.length ? hues[place % hues.length] : undefined
  return { colour: colour ?? 'var(--ink3)', isStriped: place >= hues.length && place < 2 * hues.length }
}

/** The colours of marks, by their group. */
export function coloursOf(
  groups: Readonly<Record<string, { readonly place: number }>> = {},
): (group: string | undefined) => string {
  return group =>
    group === undefined ? 'var(--ink)' : lookOf(groups[group]?.place ?? Number.POSITIVE_INFINITY).colour
}

/** What a node does for a group, or for keys without a leader. */
export type Role = 'leads' | 'follows' | 'votes'

/** Filled: the node leads the group; a ring: it follows; with a point inside: it votes, and nobody leads. */
export function GroupDot({
  place,
  role = 'leads',
}: {
  readonly place: number
  readonly role?: Role
}): ReactNode {
  const { colour, isStriped } = lookOf(place)
  return (
    <svg width="11" height="11" viewBox="0 0 11 11" aria-hidden="true" className="shrink-0">
      {role === 'leads' ? (
        <circle cx="5.5" cy="5.5" r="5" fill={colour} />
      ) : (
        <circle cx="5.5" cy="5.5" r="3.5" fill="none" stroke={colour} strokeWidth="1.75" />
      )}
      {isStriped && <rect x="0" y="4.75" width="11" height="1.5" fill="var(--paper)" />}
      {role === 'votes' && <circle cx="5.5" cy="5.5" r="1.5" fill={colour} />}
    </svg>
  )
}
