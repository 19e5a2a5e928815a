/**
 * A group's part in a transaction. Outline: it works on it; dashed: it is prepared, and holds locks; filled: committed;
 * struck through: aborted.
 */
import type { ReactNode } from 'react'
import { lookOf } from './groups.tsx'
import { hoversGroup, useIsFaded } from './hovered-group.ts'

export type GroupPhase = 'works' | 'prepared' | 'committed' | 'aborted'

interface Props {
  readonly group: string
  /** Undefined if it is not known yet. */
  readonly place: number | undefined
  readonly phase: GroupPhase
}

const words: Readonly<Record<GroupPhase, string>> = {
  works: 'executing',
  prepared: 'prepared, holding locks',
  committed: 'committed',
  aborted: 'aborted',
}

export function PhaseBox({ group, place, phase }: Props): ReactNode {
  const { colour } = lookOf(place ?? Number.POSITIVE_INFINITY)
  const isFaded = useIsFaded(group)
  const isFilled = phase === 'committed'
  const isOver = phase === 'aborted'
  return (
    <span
      {...hoversGroup(group)}
      title={`${group}: ${words[phase]}`}
      className={`inline-block h-4 w-[74px] truncate border-[1.5px] px-1 text-label leading-[13px] ${isOver ? 'line-through' : ''}`}
      style={{
        opacity: isFaded ? 0.25 : 1,
        borderColor: isOver ? 'var(--rule2)' : colour,
        borderStyle: phase === 'prepared' ? 'dashed' : 'solid',
        background: isFilled ? colour : undefined,
        color: isFilled ? 'var(--paper)' : isOver ? 'var(--ink3)' : colour,
      }}
    >
      {group}
      <span className="sr-only">: {words[phase]}</span>
    </span>
  )
}
