import { type ReactNode, useMemo } from 'react'
import { coloursOf } from '../../components/groups.tsx'
import { hoversGroup, useIsFaded } from '../../components/hovered-group.ts'
import { useTimeline } from '../../timeline/context.tsx'

interface Props {
  readonly group: string | undefined
  readonly children: ReactNode
}

/** SVG marks that fade while another group is hovered. */
export function OfGroup({ group, children }: Props): ReactNode {
  return (
    <g opacity={useIsFaded(group) ? 0.25 : 1} {...hoversGroup(group)}>
      {children}
    </g>
  )
}

export function useColours(): (group: string | undefined) => string {
  const { past } = useTimeline()
  const groups = past?.groups
  return useMemo(() => coloursOf(groups), [groups])
}
