/** Reads types and actors as they are stored. */
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import {
  type ActorDetails,
  type ActorList,
  type ActorName,
  type ActorQuery,
  type ActorSummary,
  pageLimits,
  type TypeList,
} from '@synod/cluster/node/routes/actor-messages.ts'
import { chunkArgsRow, chunkedJournal, chunkRow, placeOf } from '../../runs/jobs/model/chunks.ts'
import { checkType } from '../model/actors/definition.ts'
import { actorIn, checkKey, keyspace, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { encodeRow } from '../model/actors/row-encoding.ts'
import type { Caller } from '../model/environment.ts'
import type { TargetPorts } from '../queries/stored-rows.ts'
import type { TypeCount } from '../replica/indexes.ts'
import { requestsAmong, senderPrefix } from '../timers/model/message-rows.ts'
import { seekRuns } from './run-search.ts'
import { isApplicationType, summarize } from './summary.ts'

export async function countTypes(ports: TargetPorts, caller: Caller): Promise<TypeList> {
  const targets = await ports.readPoints.targets({ prefix: '' }, caller)
  const responses = await Promise.all(
    targets.map(({ group, point }) => ports.members.ask(group, { type: 'types', point }, caller)),
  )
  const counts = new Map<string, TypeCount>()
  for (const item of responses.flatMap(({ items }) => items)) {
    const earlier = counts.get(item.type)
    counts.set(item.type, { ...earlier, ...item, count: item.count + (earlier?.count ?? 0) })
  }
  const names = [...counts.keys()].filter(isApplicationType).sort()
  return {
    types: names.slice(0, pageLimits.max).map(type => counts.get(type) as TypeCount),
    more: names.length > pageLimits.max || responses.some(({ more }) => more),
  }
}

export async function listActors(ports: TargetPorts, query: ActorQuery, caller: Caller): Promise<ActorList> {
  const { type } = query
  const page = await seekRuns(ports, query, caller)
  const keys = page.entries.map(({ key }) => key)
  if (keys.length === 0) return { actors: [] }
  // The index has no row versions.
  const rows = await readRows(ports, type, keys, caller)
  const actors = await Promise.all(
    rows.map((row, at) => describe(ports, { type, key: keys[at] as string }, row, caller)),
  )
  return {
    // Omits an actor that was deleted meanwhile, but not one that has only counters.
    actors: actors.filter(({ version }, at) => version > 0 || page.entries[at]?.value === null),
    next: page.more ? keys.at(-1) : undefined,
  }
}

/** Undefined if neither its state nor a counter is stored. */
export async function readActor(
  ports: TargetPorts,
  name: ActorName,
  caller: Caller,
): Promise<ActorDetails | undefined> {
  const { type, key } = name
  checkType(type)
  checkKey(type, key)
  const names = await counterNames(ports, name, caller)
  const rowTypes = [type, ...names.map(counter => `${type}#${counter}`)]
  const [own, ...values] = await ports.store.read(
    rowTypes.map(rowType => ({ keyspace, key: rowKey(rowType, key) })),
    caller,
  )
  const counters = values.flatMap(({ value, version }, at) =>
    version === 0 ? [] : [{ name: names[at] as string, value }],
  )
  const [row] = own?.version === 0 && placeOf(key) ? await readRows(ports, type, [key], caller) : [own]
  if (row === undefined || (row.version === 0 && counters.length === 0)) return undefined
  return { ...(await describe(ports, name, row, caller)), counters }
}

/** The pending requests that a summary lists, including their marks. */
const maxRequestRows = 200

/** [JB72] A job in a chunk appears as the row that it would have, with the version of the head. */
async function readRows(
  { store }: TargetPorts,
  type: string,
  keys: readonly string[],
  caller: Caller,
): Promise<Found[]> {
  const found = new Map<string, Found>()
  const reads = Array.from(
    Map.groupBy(keys, key => placeOf(key)?.chunkKey),
    async ([chunkKey, own]) => {
      const shared = chunkKey === undefined ? [] : [chunkRow(chunkKey), chunkArgsRow(chunkKey)]
      const rows = await store.read(
        [...own.map(key => rowKey(type, key)), ...shared].map(key => ({ keyspace, key })),
        caller,
      )
      const [head, args] = rows.slice(own.length) as unknown as { value: Row; version: number }[]
      for (const [at, key] of own.entries()) {
        const $saga = head && chunkedJournal(type, key, head.value, args?.value)
        const value = $saga && encodeRow({ state: { $saga } as never })
        found.set(key, (value ? { ...head, value } : rows[at]) as Found)
      }
    },
  )
  await Promise.all(reads)
  return keys.map(key => found.get(key) as Found)
}

async function describe(
  { groups, store }: TargetPorts,
  name: ActorName,
  row: Found,
  caller: Caller,
): Promise<ActorSummary> {
  const sender = rowKey(name.type, name.key)
  const group = groups.of(sender)
  await group.timeFor(undefined, caller)
  const hasSent = (row.value as Row | null)?.sent !== undefined
  const page = hasSent ? await store.scan(senderPrefix(sender), undefined, caller, maxRequestRows) : undefined
  return summarize(
    name,
    row,
    group.now(),
    requestsAmong(page?.entries.map(one => [one.key, one.value]) ?? []),
  )
}

/** The counters that actors of this type have in the key's partition. A skip scan reads one or two rows per field. */
async function counterNames(
  { store }: TargetPorts,
  { type, key }: ActorName,
  caller: Caller,
): Promise<string[]> {
  const prefix = `${key.split('/', 1)[0]}/${type}#`
  const names = new Set<string>()
  for (let after: string | undefined; ; ) {
    const [entry] = (await store.scan(prefix, after, caller, 1)).entries
    if (entry === undefined) return [...names]
    const field = actorIn(entry.key)?.type.slice(type.length + 1) ?? ''
    if (!field.endsWith('[]')) names.add(field)
    const endOfField = `${prefix}${field}/\uffff`
    // The rows of `a-b` lie between those of `a` and `a/…`.
    after = entry.key === prefix + field || entry.key > endOfField ? entry.key : endOfField
  }
}
