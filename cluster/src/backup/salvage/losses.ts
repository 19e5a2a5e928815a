/** Describes the lost rows of a group in the user's terms (../SPEC.md, BU71). */
import { type GroupCopy, isLost, lostWithin, type ShardMap } from '@synod/actors'
import type { LostRange } from '@synod/runtime/protocol'

/** The structure that an application gives to the keys of one keyspace. */
export interface KeyspaceModel {
  readonly keyspace: string
  /** Explains which keys lie between two others. */
  readonly order: string
  nameOf(key: string): string
  /** Adapts the remaining rows to the loss. */
  reconcile(copy: GroupCopy, lost: readonly LostRange[]): void
}

/** Of the ranges of a keyspace, and of the doubtful keys of a group. */
const maxNamed = 100

const bookkeeping: readonly (readonly [prefixes: readonly string[], consequence: string])[] = [
  [['p/', 'u/'], 'transactions across groups that were in progress may be incomplete'],
  [['r/', 's/', 'x/'], 'recorded responses may be lost, so a repeated request can execute again'],
  [['tally/'], 'the totals of the conservation check may be lost'],
]

/** `lost`: keys of the group's store. `doubtful`: items, that is `keyspace/key`. */
export function describeLosses(
  group: string,
  map: ShardMap,
  lost: readonly LostRange[],
  doubtful: readonly string[],
  model: KeyspaceModel | undefined,
): string[] {
  const nameOf = (item: string): string => {
    const [keyspace = ''] = item.split('/', 1)
    const key = item.slice(keyspace.length + 1)
    return keyspace === model?.keyspace ? model.nameOf(key) : `${keyspace} ${JSON.stringify(key)}`
  }
  const lines: string[] = []
  for (const [keyspace, { shards }] of Object.entries(map.keyspaces)) {
    if (!shards.some(shard => shard.group === group || shard.source?.group === group)) continue
    const ranges = lostWithin(lost, `v/${keyspace}/`)
    const text = (range: LostRange): string => rangeText(range, keyspace, key => nameOf(`${keyspace}/${key}`))
    lines.push(...ranges.slice(0, maxNamed).map(range => `lost ${text(range)}`))
    const from = ranges[maxNamed]?.from
    if (from !== undefined)
      lines.push(
        `lost ${ranges.length - maxNamed} more ranges among ${text({ from, to: ranges.at(-1)?.to })}`,
      )
    if (ranges.length > 0 && keyspace === model?.keyspace) lines.push(model.order)
  }
  const others = doubtful.filter(item => !isLost(lost, `v/${item}`)).sort()
  if (others.length > 0) {
    const rest = others.length - maxNamed
    const more = rest > 0 ? `, and ${rest} more up to ${nameOf(others.at(-1) as string)}` : ''
    lines.push(
      `the last writes to these depended on lost rows, and may differ: ${others.slice(0, maxNamed).map(nameOf).join(', ')}${more}`,
    )
  }
  for (const [prefixes, consequence] of bookkeeping)
    if (prefixes.some(prefix => lostWithin(lost, prefix).length > 0)) lines.push(consequence)
  return lines.map(line => `${group}: ${line}`)
}

/** A bound that ends in U+0000 is the successor of a key. */
function rangeText({ from, to }: LostRange, keyspace: string, nameOf: (key: string) => string): string {
  if (to === `${from}\0`) return nameOf(from)
  const bound = (key: string, exact: string, successor: string): string =>
    key.endsWith('\0') ? `${successor} ${nameOf(key.slice(0, -1))}` : `${exact} ${nameOf(key)}`
  const bounds = [from && bound(from, 'from', 'after'), to && bound(to, 'before', 'up to and including')]
  return `the keys ${bounds.filter(Boolean).join(' and ') || `of keyspace ${keyspace}`}`
}
