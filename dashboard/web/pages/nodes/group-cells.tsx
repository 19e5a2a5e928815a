/** Table cells for a group and its shards. Both have names like `kv.1`, so a shard is always labelled as one. */
import type { Overview } from '@synod/cli/overview'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

const maxNames = 3

export function GroupLink({ group }: { readonly group: string }): ReactNode {
  const { query } = useTimeSelection()
  return (
    <Link
      to="/groups/{-$group}/{-$slot}"
      params={{ group }}
      search={query}
      className="underline underline-offset-2"
    >
      {group}
    </Link>
  )
}

export function ShardsOf({
  group,
  overview,
}: {
  readonly group: string
  readonly overview: Overview
}): ReactNode {
  const { isLive } = useTimeSelection()
  const { value, problem } = useView('shards')
  if (group === 'directory') return 'the shard map'
  if (overview.groups[group] === undefined) return 'quorum keys'
  if (!isLive) return 'not recorded'
  if (problem !== undefined) return 'unknown'
  if (value === undefined) return null
  const names = [...new Set(value.shards.filter(part => part.group === group).map(({ shard }) => shard))]
  if (names.length === 0) return 'no shards'
  return (
    <span title={names.join(', ')}>
      {names.length === 1 ? 'shard' : 'shards'}{' '}
      <span className="font-code">{names.slice(0, maxNames).join(', ')}</span>
      {names.length > maxNames && ` and ${names.length - maxNames} more`}
    </span>
  )
}
