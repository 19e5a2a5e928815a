/** Sends requests to `/admin` of all nodes, of one node by name, or of any node that answers. */
import type { ShardMap } from '@synod/actors'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { answerOf, type FoundCluster, getJson, type NodeAt, request, wasNotSent } from './find-cluster.ts'
import { factsOf, RequestFailure } from './request-failure.ts'

export type NodeAnswer<Answer> = NodeAt &
  ({ readonly answer: Answer } | { readonly problem: string; readonly isUnauthorized?: boolean })

/**
 * A healthy node answers at once, a busy one within a second or two. A request to all nodes waits no longer for any
 * of them.
 */
export const answerWithinMs = 4_000

/** The nodes that a fault has paused or killed, as the launcher reports them. They get no requests. */
export async function stoppedNodes({ launcher, token }: FoundCluster): Promise<ReadonlyMap<string, string>> {
  if (launcher === undefined) return new Map()
  try {
    const view = (await getJson(`${launcher}/api/cluster`, token, answerWithinMs)) as ClusterView
    const stopped = view.nodes.filter(({ state }) => state === 'paused' || state === 'killed')
    return new Map(stopped.map(({ id, state }) => [id, state]))
  } catch (error) {
    // Nodes run on for a while after their launcher is gone.
    if (error instanceof Failure) return new Map()
    throw error
  }
}

/**
 * Asks all nodes at once. A node that does not answer is listed with the reason. Throws `Failure` if all of them refuse
 * the caller: then nothing is wrong with the nodes.
 */
export async function askAll<Answer>(found: FoundCluster, path: string): Promise<NodeAnswer<Answer>[]> {
  const stopped = await stoppedNodes(found)
  const refusals: Failure[] = []
  const responses = await Promise.all(
    found.nodes.map(async ({ id, url }) => {
      const state = stopped.get(id)
      if (state !== undefined) return { id, url, problem: state }
      try {
        const answer = (await getJson(`${url}/admin${path}`, found.token, answerWithinMs)) as Answer
        return { id, url, answer }
      } catch (error) {
        if (!(error instanceof Failure)) throw error
        const { isUnauthorized, isForbidden } = factsOf(error)
        if (error.exitCode === exitCode.usage || isForbidden) refusals.push(error)
        return { id, url, problem: error.message, ...(isUnauthorized && { isUnauthorized }) }
      }
    }),
  )
  const [refusal] = refusals
  if (refusal !== undefined && refusals.length === responses.length) throw refusal
  return responses
}

/** Throws `Failure` if there is no such node, or if it does not answer. */
export async function askOne<Answer>(found: FoundCluster, id: string, path: string): Promise<Answer> {
  const { url } = nodeNamed(found, id)
  const state = (await stoppedNodes(found)).get(id)
  if (state !== undefined) throw new Failure(`${id} is ${state} and cannot respond`)
  return (await getJson(`${url}/admin${path}`, found.token)) as Answer
}

/** Returns the first answer. If no node answers, throws `Failure` with the last reason. */
export async function askAny<Answer>(found: FoundCluster, path: string): Promise<Answer> {
  let last = new Failure('no node is running')
  const stopped = await stoppedNodes(found)
  for (const { url } of found.nodes.filter(({ id }) => !stopped.has(id))) {
    try {
      return (await getJson(`${url}/admin${path}`, found.token, answerWithinMs)) as Answer
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      last = error
    }
  }
  throw last
}

/** For orders that first look at every value: a million of them take some seconds, and much longer on a busy machine. */
export const measuredWithinMs = 240_000

/** Gives an order that any node can carry out to the first one that answers. Throws `Failure` if that one refuses. */
export async function orderAny<Answer>(
  found: FoundCluster,
  path: string,
  body?: unknown,
  method = 'POST',
  timeoutMs = 15_000,
  earlierEffect?: string,
): Promise<Answer> {
  let effect = earlierEffect
  let last = new Failure('no node is running')
  const stopped = await stoppedNodes(found)
  for (const node of found.nodes.filter(({ id }) => !stopped.has(id))) {
    const url = `${node.url}/admin${path}`
    const response = await request(url, { method, body, token: found.token, timeoutMs }).catch(
      (error: unknown) => {
        if (!(error instanceof Failure)) throw error
        last = error
        if (!wasNotSent(error))
          effect ??= `the request to ${node.id} got no response, and may have taken effect`
      },
    )
    if (response !== undefined) return (await answerOf(response, url, effect)) as Answer
  }
  throw effect === undefined
    ? last
    : new RequestFailure(`${last.message}; ${effect}`, { isOutcomeUnknown: true })
}

export function nodeNamed(found: FoundCluster, id: string): NodeAt {
  const node = found.nodes.find(one => one.id === id)
  if (node !== undefined) return node
  const known = found.nodes.map(one => one.id).join(', ')
  throw new Failure(`there is no node ${id}; known nodes: ${known}`, exitCode.usage)
}

/** Throws a `Failure` that lists the known groups if this one does not exist. */
export async function refuseUnknownGroup(found: FoundCluster, group: string): Promise<void> {
  const map = await askAny<ShardMap>(found, '/map')
  if (group in map.groups) return
  const keyspace = group.replace(/\.\d+$/, '')
  const on = new Set(map.keyspaces[keyspace]?.shards.map(shard => shard.group))
  const hint = on.size === 0 ? '' : `; the shards of ${keyspace} are in ${[...on].join(', ')}`
  const known = Object.keys(map.groups).sort().join(', ')
  throw new Failure(`there is no group ${group}; known groups: ${known}${hint}`, exitCode.usage)
}

export function answered<Answer>(
  responses: readonly NodeAnswer<Answer>[],
): (NodeAt & { readonly answer: Answer })[] {
  return responses.filter(one => 'answer' in one)
}

/** One line for each node that did not answer. */
export function problems(responses: readonly NodeAnswer<unknown>[]): string {
  return responses.flatMap(one => ('problem' in one ? [`${one.id}: ${one.problem}\n`] : [])).join('')
}
