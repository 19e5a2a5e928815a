/** A group's part in an open transaction. A dashed outline means that the group has prepared it, and holds locks. */
import type { ReactNode } from 'react'
import type { GroupPhase } from '../../server/transactions/rows.ts'
import { lookOf } from './groups.tsx'
import { hoversGroup, useIsFaded } from './hovered-group.ts'

interface Props {
  readonly group: string
  /** Undefined if it is not known yet. */
  readonly place: number | undefined
  readonly phase: GroupPhase
}

const words: Readonly<Record<GroupPhase, string>> = {
  works: 'executing',
  prepared: 'prepared, holding locks',
}

export function PhaseBox({ group, place, phase }: Props): ReactNode {
  const { colour } = lookOf(place ?? Number.POSITIVE_INFINITY)
  const isFaded = useIsFaded(group)
  return (
    <span
      {...hoversGroup(group)}
      title={`${group}: ${words[phase]}`}
      className="inline-block h-4 w-[74px] truncate border-[1.5px] px-1 text-label leading-[13px]"
      style={{
        opacity: isFaded ? 0.25 : 1,
        borderColor: colour,
        borderStyle: phase === 'prepared' ? 'dashed' : 'solid',
        color: colour,
      }}
    >
      {group}
      <span className="sr-only">: {words[phase]}</span>
    </span>
  )
}
