/** Which groups and kinds of messages the picture shows. */
import type { MessageKind } from '@synod/cluster/recording'
import type { ReactNode } from 'react'
import { GroupDot } from '../../components/groups.tsx'

interface Chosen {
  readonly groups?: readonly string[]
  readonly kinds?: readonly MessageKind[]
}

interface Props extends Required<Chosen> {
  readonly all: readonly string[]
  readonly places: Readonly<Record<string, { readonly place: number }>>
  readonly choose: (chosen: Chosen) => void
}

const kindWords: Readonly<Record<MessageKind, string>> = {
  replication: 'replication',
  elections: 'elections',
  groups: 'cross-group',
  heartbeats: 'heartbeats',
}

export function Filters({ all, places, groups, kinds, choose }: Props): ReactNode {
  return (
    <div className="ml-auto flex flex-wrap items-center gap-x-4">
      {all.map(group => (
        <Toggle
          key={group}
          isOn={groups.includes(group)}
          turn={() => choose({ groups: turned(groups, group) })}
        >
          <GroupDot place={places[group]?.place ?? 0} /> {group}
        </Toggle>
      ))}
      <span className="h-4 border-rule2 border-l" />
      {(Object.keys(kindWords) as MessageKind[]).map(kind => (
        <Toggle key={kind} isOn={kinds.includes(kind)} turn={() => choose({ kinds: turned(kinds, kind) })}>
          {kindWords[kind]}
        </Toggle>
      ))}
    </div>
  )
}

/** The last one stays: nothing can be seen without it. */
function turned<Name>(names: readonly Name[], name: Name): readonly Name[] {
  if (!names.includes(name)) return [...names, name]
  return names.length === 1 ? names : names.filter(one => one !== name)
}

interface ToggleProps {
  readonly isOn: boolean
  readonly turn: () => void
  readonly children: ReactNode
}

function Toggle({ isOn, turn, children }: ToggleProps): ReactNode {
  return (
    <button
      type="button"
      aria-pressed={isOn}
      className={`flex h-6 items-center gap-1.5 ${isOn ? 'font-medium' : 'text-ink3 line-through'} hover:text-ink`}
      onClick={turn}
    >
      {children}
    </button>
  )
}
