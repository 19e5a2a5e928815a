/** Filters the diagram by group and message kind. */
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

const kindLabels: Readonly<Record<MessageKind, string>> = {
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
          toggle={() => choose({ groups: toggled(groups, group) })}
        >
          <GroupDot place={places[group]?.place ?? 0} /> {group}
        </Toggle>
      ))}
      <span className="h-4 border-rule2 border-l" />
      {(Object.keys(kindLabels) as MessageKind[]).map(kind => (
        <Toggle key={kind} isOn={kinds.includes(kind)} toggle={() => choose({ kinds: toggled(kinds, kind) })}>
          {kindLabels[kind]}
        </Toggle>
      ))}
    </div>
  )
}

/** The last name cannot be removed, because the diagram would be empty. */
function toggled<Name>(names: readonly Name[], name: Name): readonly Name[] {
  if (!names.includes(name)) return [...names, name]
  return names.length === 1 ? names : names.filter(one => one !== name)
}

interface ToggleProps {
  readonly isOn: boolean
  readonly toggle: () => void
  readonly children: ReactNode
}

function Toggle({ isOn, toggle, children }: ToggleProps): ReactNode {
  return (
    <button
      type="button"
      aria-pressed={isOn}
      className={`flex h-6 items-center gap-1.5 ${isOn ? 'font-medium' : 'text-ink3 line-through'} hover:text-ink`}
      onClick={toggle}
    >
      {children}
    </button>
  )
}
