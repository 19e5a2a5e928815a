/** What the groups chose, with all keys and values, for `cluster record --with-values`. */
import type { GroupLog } from '@synod/actors'
import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import type { Json } from '@synod/runtime/protocol'
import { blocksOfNotes, type NoteAt } from '@synod/runtime/recording'
import { answered, askAll } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'

/** The largest number of slots in one answer of a node. */
const maxSlots = 1_000

/** A note `slot` for each slot since `fromMs`: at most the newest 1,000 of each group. */
export async function loggedValues(found: FoundCluster, fromMs: number): Promise<readonly Uint8Array[]> {
  const rows = answered(await askAll<readonly GroupRow[]>(found, '/groups')).flatMap(({ answer }) => answer)
  const groups = [...new Set(rows.map(({ group }) => group))].sort()
  const notes: NoteAt[] = []
  for (const group of groups) notes.push(...(await slotsOf(found, group, fromMs)))
  return blocksOfNotes(
    notes.sort((one, other) => one.atMs - other.atMs),
    'log',
  )
}

async function slotsOf(found: FoundCluster, group: string, fromMs: number): Promise<NoteAt[]> {
  const path = `/log/${encodeURIComponent(group)}?limit=${maxSlots}&values=true`
  const logs = answered(await askAll<GroupLog>(found, path)).map(({ answer }) => answer)
  const longest = logs.toSorted((one, other) => other.chosen - one.chosen)[0]
  const slots = longest?.slots.filter(({ chosen, wallMs }) => chosen && wallMs >= fromMs) ?? []
  return slots.map(({ slot, wallMs, commands }) => ({
    atMs: wallMs,
    actor: group,
    name: 'slot',
    attributes: { slot, commands: commands as readonly Json[] },
  }))
}
