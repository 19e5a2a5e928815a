/** [MG9] Compares the definitions of the members with those of a migration. Clients cannot be asked. */
import { feedRecordKey } from '@synod/actors'
import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { FeedRecord } from '../feeds/model/format.ts'
import { recordedVersion } from '../feeds/records.ts'
import { type DefinitionSummary, summaryOf } from '../groups/remote/protocol.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Caller } from '../model/environment.ts'
import type { ListPorts } from '../queries/sources.ts'

/** By member. Undefined for one that has not responded. */
export type MemberDefinitions = ReadonlyMap<string, readonly DefinitionSummary[] | undefined>

export async function memberDefinitions(
  { groups, members }: ListPorts,
  { dueAt }: Caller,
): Promise<MemberDefinitions> {
  const groupOf = new Map(
    groups.all.flatMap(group => group.replica.members.map(one => [one, group] as const)),
  )
  const responses = Array.from(groupOf, async ([member, group]) => {
    const response = await members.round(group, { type: 'definitions', point: 0 }, { prefer: member, dueAt })
    // Another member responds in place of one that is silent.
    return [member, response?.member === member ? response.items : undefined] as const
  })
  return new Map(await Promise.all(responses))
}

/** Throws `DefiniteError` if a member has other code, and otherwise `Unavailable` if one has not responded. */
export function requireSameDefinitions(members: MemberDefinitions, actors: readonly Actor[]): void {
  for (const [member, definitions = []] of members) {
    for (const own of actors.map(summaryOf)) {
      const other = definitions.find(({ type }) => type === own.type)
      const difference = other && differenceOf(other, own)
      if (difference !== undefined)
        throw new DefiniteError(
          `member ${member} defines ${own.type} ${difference}: deploy the same code everywhere first, or override this check with the option force (--force)`,
        )
    }
  }
  const silent = [...members.keys()].filter(member => members.get(member) === undefined)
  if (silent.length > 0)
    throw new Unavailable(
      `cannot tell which code runs on ${silent.join(', ')}: start every member, or override this check with the option force (--force)`,
    )
}

function differenceOf(other: DefinitionSummary, own: DefinitionSummary): string | undefined {
  if (other.version !== own.version) return `with version ${other.version} instead of ${own.version}`
  const collection = own.collections.find(name => !other.collections.includes(name))
  if (collection !== undefined) return `without the collection ${collection}`
  const index = own.uniqueIndexes.find(name => !other.uniqueIndexes.includes(name))
  return index && `without the unique index ${index}`
}

/** The lowest version with which a member may write the type. Infinity if none defines it. */
export function oldestMemberVersion(members: MemberDefinitions, type: string): number {
  const versions = Array.from(members.values(), definitions =>
    definitions === undefined ? 1 : (definitions.find(one => one.type === type)?.version ?? []),
  )
  return Math.min(...versions.flat())
}

/** [SC10] Those of these versions that are in use, although no row may have them: by a member with another step, or by the destination of a feed. */
export async function versionsInUse(
  { store }: ListPorts,
  members: MemberDefinitions,
  actor: Actor,
  versions: readonly number[],
  caller: Caller,
): Promise<number[]> {
  if (versions.length === 0) return []
  const { type, steps } = summaryOf(actor)
  const running = [...members.values()]
    .flatMap(definitions => definitions ?? [])
    .filter(one => one.type === type)
  const { entries } = await store.scan(feedRecordKey(0, ''), undefined, caller)
  const feeds = entries.map(({ value }): FeedRecord => Object(value)).filter(record => record.type === type)
  return versions.filter(
    version =>
      running.some(one => one.version >= version && one.steps?.[version] !== steps?.[version]) ||
      feeds.some(record => recordedVersion(record) >= version),
  )
}
