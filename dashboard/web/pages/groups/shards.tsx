/** All keys, a band for each keyspace, in the colours of their groups. A move is a wave from one colour to another. */
import type { Overview } from '@synod/cli/overview'
import type { CSSProperties, ReactNode } from 'react'
import type { ShardsView } from '../../../server/groups/shards.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { hoversGroup } from '../../components/hovered-group.ts'
import { digits } from '../../components/numbers.ts'
import { useView } from '../../feed/index.ts'
import { bytesText } from '../nodes/format.ts'

type Part = ShardsView['shards'][number]

interface Props {
  readonly groups: Overview['groups']
  /** The shards of other groups are paler. */
  readonly chosen: string
}

export function Shards({ groups, chosen }: Props): ReactNode {
  const { value, problem } = useView('shards', {})
  const keyspaces = Map.groupBy(value?.shards ?? [], ({ keyspace }) => keyspace)
  return (
    <section aria-label="Shard placement" className="mt-6">
      <h3 className="font-semibold">
        Shard placement{' '}
        <span className="ml-4 font-normal text-ink2">size and writes per second, by group</span>
      </h3>
      {value === undefined ? (
        <p className="mt-2 text-ink3">{problem ?? 'Loading shard sizes…'}</p>
      ) : (
        <>
          {[...keyspaces].map(([keyspace, parts]) => (
            <div key={keyspace} className="mt-2 flex">
              <span className="w-16 shrink-0 truncate font-semibold">{keyspace}</span>
              <ul aria-label={keyspace} className="flex min-w-0 flex-1 flex-wrap gap-x-0.5 gap-y-2">
                {[...Map.groupBy(parts, ({ shard }) => shard)].map(([name, own]) => (
                  <Shard key={name} name={name} parts={own} chosen={chosen} groups={groups} />
                ))}
              </ul>
            </div>
          ))}
          <p className="mt-2 pl-16 text-ink2">
            {problem === undefined ? sentences(value) : `These figures may be out of date: ${problem}`}
          </p>
        </>
      )}
    </section>
  )
}

function sentences({ says, hot, next, mode }: ShardsView): string {
  const plan =
    mode === 'off'
      ? 'Rebalancing is disabled.'
      : next && `${mode === 'on' ? 'If this persists for 10 minutes' : 'Next'}, ${next}.`
  return [says, ...hot, plan ?? ''].join(' ')
}

const sum = (parts: readonly Part[], of: (part: Part) => number) =>
  parts.reduce((all, part) => all + of(part), 0)
const width = ({ from, to }: Part) => to - from

interface ShardProps {
  readonly name: string
  readonly parts: readonly Part[]
  readonly chosen: string
  readonly groups: Props['groups']
}

function paintOf(place = Number.POSITIVE_INFINITY): string {
  const { colour, isStriped } = lookOf(place)
  return isStriped ? `linear-gradient(${colour} 42%, var(--paper) 42% 58%, ${colour} 58%)` : colour
}

function Shard({ name, parts, chosen, groups }: ShardProps): ReactNode {
  const [first] = parts
  const last = parts.at(-1)
  if (first === undefined || last === undefined) return null
  const [to, from] = [first.group, last.source?.group ?? last.group]
  const share = (isIn: (part: Part) => boolean) =>
    `${(100 * sum(parts.filter(isIn), width)) / sum(parts, width)}%`
  const figures = `${bytesText(sum(parts, part => part.bytes))}, ${digits(sum(parts, part => part.work))}/s`
  const where = to === from ? to : `${from} → ${to}`
  const fill = (group: string, style: CSSProperties) => (
    <div
      className="absolute inset-y-0 left-0 duration-1000 ease-linear motion-safe:transition-[width]"
      style={{ background: paintOf(groups[group]?.place), ...style }}
    />
  )
  return (
    // A narrow range may have most of the keys, if they choose their places.
    <li
      className="min-w-28 basis-0"
      style={{ flexGrow: Math.max(sum(parts, width), 2 ** 29) }}
      title={`Shard ${name} in group ${where}: ${figures}`}
      {...hoversGroup(to)}
    >
      <div className="relative h-3" style={{ opacity: [to, from].includes(chosen) ? 1 : 0.4 }}>
        {fill(from, { width: '100%' })}
        {fill(to, { width: to === from ? 0 : share(part => part.group === to), opacity: 0.5 })}
        {fill(to, { width: to === from ? 0 : share(part => part.group === to && !part.source) })}
      </div>
      <p className="truncate pr-2 text-ink2 text-label">
        shard <span className="font-code text-ink">{name}</span>{' '}
      </p>
      <p className="truncate pr-2 text-ink2 text-label">in group {where}</p>
      <p className="truncate pr-2 text-ink2 text-label">{figures}</p>
    </li>
  )
}
