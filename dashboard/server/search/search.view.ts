/** What a reader may mean by a few letters: requests by their title, events by their words, actors by type and key. */

import { isRead, listActors, listActorTypes } from '@synod/cli'
import { rowKey } from '@synod/cli/edge'
import { isApplication } from '@synod/cli/overview'
import { z } from 'zod'
import { nameOfRequest, titleOfRequest } from '../../shared/request-names.ts'
import { unreadable } from '../actors/sagas.view.ts'
import { eventsOf } from '../history/events.ts'
import type { Requests } from '../requests/requests.ts'
import { type Sources, view } from '../views/view.ts'

export interface SearchView {
  /** By trace, the newest first. */
  readonly requests: Readonly<Record<string, { readonly title: string; readonly atMs: number }>>
  /** By id. */
  readonly events: Readonly<Record<string, { readonly text: string; readonly atMs: number }>>
  /** By id: `rooms/12`. */
  readonly actors: Readonly<Record<string, string>>
}

/** The first time is remembered here; of the second, the nodes search their recordings. */
const timesMs = [300_000, 3_600_000]
const maxSearched = 1_000
const maxResults = 6

export const search = view({
  query: z.strictObject({ text: z.string().trim().min(1).max(200) }),
  async read({ text }, sources): Promise<SearchView> {
    const words = text.toLowerCase()
    const [requests, events, actors] = await Promise.all([
      requestsLike(words, sources.requests, sources.cluster.nowMs),
      eventsLike(words, sources),
      actorsLike(text, sources),
    ])
    return { requests, events, actors }
  },
})

async function requestsLike(
  words: string,
  requests: Requests,
  nowMs: number,
): Promise<SearchView['requests']> {
  for (const lastMs of timesMs) {
    const time = { fromMs: nowMs - lastMs, toMs: nowMs }
    const found = await requests.find({ ...time, order: 'newest', limit: maxSearched })
    const alike = found.requests.filter(request => {
      const { traceId, transaction = '', path } = request
      const own = [titleOfRequest(request), nameOfRequest(request), path, traceId, transaction]
      return own.some(one => one.toLowerCase().includes(words))
    })
    // Whoever looks for an order means what has changed it.
    const sorted = alike.toSorted((one, other) => Number(isRead(one)) - Number(isRead(other)))
    if (sorted.length === 0) continue
    return Object.fromEntries(
      sorted
        .slice(0, maxResults)
        .map(one => [one.traceId, { title: titleOfRequest(one), atMs: Math.round(one.atMs) }]),
    )
  }
  return {}
}

async function eventsLike(words: string, { cluster, eventLogs }: Sources): Promise<SearchView['events']> {
  const { nodes } = await cluster.overview()
  const past = await eventLogs.poll(Object.entries(nodes).map(([id, { url }]) => ({ id, url })))
  const alike = Object.entries(eventsOf(past.events)).flatMap(([id, { text, why = '', atMs }]) => {
    return `${text} ${why}`.toLowerCase().includes(words) ? [[id, { text, atMs }] as const] : []
  })
  return Object.fromEntries(alike.slice(-maxResults).toReversed())
}

/** `text`: a prefix of the key, or of `type/key`. */
async function actorsLike(text: string, { cluster }: Sources): Promise<SearchView['actors']> {
  if (!isApplication(await cluster.overview())) return {}
  const running = await cluster.running()
  const { types } = await listActorTypes(running).catch(unreadable)
  const queries = types.flatMap(({ type, isForbidden }) => {
    if (isForbidden) return []
    if (`${type}/`.startsWith(text)) return [{ type, prefix: '' }]
    const qualified = text.startsWith(`${type}/`) ? [{ type, prefix: text.slice(type.length + 1) }] : []
    return [...qualified, { type, prefix: text }]
  })
  const found: Record<string, string> = {}
  for (const query of queries) {
    const limit = maxResults - Object.keys(found).length
    if (limit === 0) break
    const { actors, next } = await listActors(running, { ...query, limit }).catch(unreadable)
    for (const { type, key, version, isInvalid } of actors)
      if (!isInvalid && version > 0) found[rowKey(type, key)] = `${type}/${key}`
    if (next !== undefined) break
  }
  return found
}
