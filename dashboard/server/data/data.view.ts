/** The Data page: actor types and keyspaces, their keys, and one actor or value. */
import {
  ActorNotFound,
  type ActorSummary,
  askAny,
  callAny,
  Failure,
  type FoundCluster,
  factsOf,
  findActors,
  keyspacesOf,
  listActors,
  listActorTypes,
  listEntries,
  listIndexes,
  readActor,
  shellWord,
} from '@synod/cli'
import { z } from 'zod'
import { runSummaryIn } from '../actors/saga.ts'
import { unreadable } from '../actors/sagas.view.ts'
import { pollHeaders } from '../cluster/ask-node.ts'
import { view } from '../views/view.ts'
import { type FieldTable, fieldTable, truncate } from './fields.ts'
import { prefixCandidates, searchFirst } from './search-text.ts'

/** JSON as text, because the feed cannot carry `null`. */
export interface Excerpt {
  readonly text: string
  readonly isTruncated: boolean
}

export interface KeyPage extends FieldTable {
  readonly next?: string | undefined
}

export interface ActorView extends Omit<ActorSummary, 'state' | 'timers'> {
  readonly state?: Excerpt
  readonly counters: readonly { readonly name: string; readonly value: string }[]
  readonly timers: readonly { readonly name: string; readonly dueAt: number; readonly schedule?: string }[]
  /** The timers and pending sagas beyond the limit. */
  readonly omitted: number
  /** If the row is the journal of a saga or workflow. */
  readonly sagaSummary?: string | undefined
  /** The type and key, quoted for a shell. */
  readonly shellName: string
}

export type IndexView = Awaited<ReturnType<typeof listIndexes>>['indexes'][number]

interface Scanned {
  readonly entries: readonly { readonly key: string; readonly value: unknown; readonly version: number }[]
  readonly more: boolean
}

const maxRows = { keys: 50, entries: 20, scheduled: 100, unreadable: 10 }
const maxCharacters = { preview: 120, reason: 300, entry: 2_000, value: 65_536 }
const everyMs = 3_000

const name = z.string().min(1).max(100)
const key = z.string().max(1_024)
const paging = { prefix: key.default(''), after: key.optional() }

export const actorTypes = view({
  query: z.strictObject({}),
  everyMs,
  async read(_, { cluster }) {
    const { types, more } = await listActorTypes(await cluster.running()).catch(unreadable)
    return {
      types: types.filter(({ hasRuns }) => !hasRuns),
      runTypes: types.filter(({ hasRuns }) => hasRuns),
      more,
    }
  },
})

export const keyspaces = view({
  query: z.strictObject({}),
  everyMs,
  async read(_, { cluster }) {
    const map = await askAny<Parameters<typeof keyspacesOf>[0]>(await cluster.running(), '/map').catch(
      unreadable,
    )
    return { names: keyspacesOf(map).sort() }
  },
})

export const keys = view({
  query: z.strictObject({ of: z.enum(['type', 'keyspace']), name, ...paging }),
  everyMs,
  async read({ of, name, prefix, after }, { cluster }): Promise<KeyPage> {
    const found = await cluster.running()
    return searchFirst(prefixCandidates(prefix, name), after, async (prefix, after): Promise<KeyPage> => {
      const query = { prefix, after, limit: maxRows.keys }
      if (of === 'keyspace') {
        const { entries, more } = await scan(found, name, query)
        return { ...fieldTable(entries), next: more ? entries.at(-1)?.key : undefined }
      }
      const { actors, next } = await listActors(found, { type: name, ...query }).catch(unreadable)
      const rows = actors.map(({ key, state, isLiteral, collections }) => ({
        key,
        value: state,
        hasTags: !isLiteral,
        collections,
        summary: runSummaryIn(name, key, state),
      }))
      return { ...fieldTable(rows), next }
    })
  },
})

export const indexes = view({
  query: z.strictObject({ type: name }),
  everyMs,
  async read(
    { type },
    { cluster },
  ): Promise<{ readonly indexes: readonly IndexView[]; readonly problem?: string }> {
    const found = await cluster.running()
    try {
      return { indexes: (await listIndexes(found, type)).indexes }
    } catch (error) {
      // The keys can still be listed, for example if only clients define the type.
      if (error instanceof Failure && !factsOf(error).isForbidden)
        return { indexes: [], problem: error.message }
      return unreadable(error)
    }
  },
})

/** One page of the actors that have a given value in an index. */
export const matches = view({
  query: z.strictObject({
    type: name,
    index: key,
    value: z.string().max(4_096),
    after: z.string().max(12_000).optional(),
  }),
  everyMs,
  async read(query, { cluster }) {
    const found = await cluster.running()
    return searchFirst(
      [query.value, query.value.trim() || query.value],
      query.after,
      async (value, after) => {
        const page = await findActors(found, { ...query, value, after, limit: maxRows.keys }).catch(
          unreadable,
        )
        return {
          ...fieldTable(page.actors.map(({ key, state }) => ({ key, value: state, hasTags: true }))),
          next: page.next,
          searched: page.values.map(value => preview(JSON.stringify(value))).join(' or '),
          unreadable: page.unreadable
            .slice(0, maxRows.unreadable)
            .map(({ key, reason }) => ({ key, preview: truncate(reason, maxCharacters.reason) })),
          hasMoreUnreadable: page.unreadable.length > maxRows.unreadable,
        }
      },
    )
  },
})

export const storedValue = view({
  query: z.strictObject({ keyspace: name, key }),
  everyMs,
  async read({ keyspace, key }, { cluster }) {
    // Unlike the path of a read, a prefix can be any key.
    const [entry] = (await scan(await cluster.running(), keyspace, { prefix: key, limit: 1 })).entries
    return {
      row: entry?.key === key ? { value: indented(entry.value), version: entry.version } : undefined,
      command: `cluster kv get --keyspace ${shellWord(keyspace)}`,
      shellKey: shellWord(key),
    }
  },
})

export const storedActor = view({
  query: z.strictObject({ type: name, key }),
  everyMs,
  async read(query, { cluster }): Promise<{ readonly actor?: ActorView }> {
    const found = await cluster.running()
    const stored = await readActor(found, query).catch((error: unknown) =>
      error instanceof ActorNotFound ? undefined : unreadable(error),
    )
    if (stored === undefined) return {}
    const { state, counters, timers, pendingSagas, pendingMessages = [], ...rest } = stored
    const excess = ({ length }: readonly unknown[]): number => Math.max(0, length - maxRows.scheduled)
    return {
      actor: {
        ...rest,
        ...(state !== undefined && { state: indented(state) }),
        counters: counters.map(({ name, value }) => ({ name, value: preview(JSON.stringify(value)) })),
        timers: timers.slice(0, maxRows.scheduled).map(({ schedule, ...timer }) => ({
          ...timer,
          ...(schedule && { schedule: `${schedule.cron}, ${schedule.timeZone}, missed: ${schedule.missed}` }),
        })),
        pendingSagas: pendingSagas.slice(0, maxRows.scheduled),
        pendingMessages: pendingMessages.slice(0, maxRows.scheduled),
        omitted: excess(timers) + excess(pendingSagas) + excess(pendingMessages),
        sagaSummary: runSummaryIn(query.type, query.key, state),
        shellName: `${query.type} ${shellWord(query.key)}`,
      },
    }
  },
})

export const entries = view({
  /** Newest first. `before` is an index, which stays valid in a link after the collection was cleared. */
  query: z.strictObject({
    type: name,
    key,
    collection: name,
    before: z.coerce.number().int().min(0).optional(),
  }),
  everyMs,
  async read({ before, ...collection }, { cluster }) {
    const query = { ...collection, after: before?.toString(), reverse: true, limit: maxRows.entries }
    const page = await listEntries(await cluster.running(), query).catch(unreadable)
    return {
      entries: page.entries.map(({ index, value }) => ({
        index,
        ...excerpt(JSON.stringify(value), maxCharacters.entry),
      })),
      next: page.next === undefined ? undefined : page.entries.at(-1)?.index,
    }
  },
})

async function scan(
  found: FoundCluster,
  keyspace: string,
  {
    prefix,
    after,
    limit,
  }: { readonly prefix: string; readonly after?: string | undefined; readonly limit: number },
): Promise<Scanned> {
  const query = new URLSearchParams({ prefix, limit: String(limit), ...(after !== undefined && { after }) })
  const path = `/kv/${encodeURIComponent(keyspace)}?${query}`
  return (await callAny(found, path, { headers: pollHeaders }).catch(unreadable)).body as Scanned
}

function excerpt(text: string, maxLength: number): Excerpt {
  return { text: truncate(text, maxLength), isTruncated: text.length > maxLength }
}

function preview(text: string): string {
  return truncate(text, maxCharacters.preview)
}

/** Large values stay compact, because indentation can multiply their size. */
function indented(value: unknown): Excerpt {
  const compact = JSON.stringify(value)
  return excerpt(
    compact.length > maxCharacters.value ? compact : JSON.stringify(value, null, 2),
    maxCharacters.value,
  )
}
