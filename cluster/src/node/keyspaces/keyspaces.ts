/** `/admin/keyspaces/NAME`: keyspaces begin and end while the cluster serves (SPEC.md). Any node can be asked. */
import { hasShop, type MapKeyspace, type ShardMap, shardsOf, shopKeyspaces } from '@synod/actors'
import type { Context } from 'hono'
import { z } from 'zod'
import { scenarioKeyspace } from '../../config/scenario-keyspace.ts'
import { keyspaceName } from '../../config/schema.ts'
import { settingsOf } from '../../config/stored-layout.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, refused } from '../gateway/problem.ts'
import { awaitBootstrap } from '../members/await-bootstrap.ts'
import { changeMap } from '../members/directory.ts'
import type { MembersPorts } from '../members/place.ts'
import { maxShards } from '../shards/ports.ts'
import { clear, isEmpty, type RowsPorts, whenStored } from './rows.ts'

/** `groups`: the keyspace whose groups it shares. */
const schema = z.strictObject({ groups: z.string().exactOptional() })
export type KeyspaceOrder = z.output<typeof schema>

export interface KeyspaceNow {
  readonly keyspace: string
  readonly shards: number
  /** The keyspace that has its groups. */
  readonly groups: string
}
/** `isGone`: false if it still has rows, because deleting them takes longer than a caller waits. Then ask again. */
export interface KeyspaceEnd {
  readonly keyspace: string
  readonly isGone: boolean
}

export interface KeyspacesPorts extends RowsPorts, Pick<MembersPorts, 'map' | 'isEverywhere'> {
  /** The keyspace that keeps the answers to requests with an `Idempotency-Key`. */
  readonly anchors: string
  readonly isApplication?: boolean
}

export async function putKeyspace(c: Context, ports: KeyspacesPorts): Promise<Response> {
  const order = parse(schema, (await c.req.text()) === '' ? {} : await jsonBody(c))
  return c.json(await beginKeyspace(c.req.param('name') ?? '', order, ports))
}

/** `?data=true`: also if it has rows. */
export async function deleteKeyspace(c: Context, ports: KeyspacesPorts): Promise<Response> {
  const end = await endKeyspace(c.req.param('name') ?? '', c.req.query('data') === 'true', ports)
  return c.json(end, end.isGone ? 200 : 202)
}

/** Resolves when all nodes know it. Throws `HttpProblem` with what is wrong. */
export async function beginKeyspace(
  name: string,
  { groups }: KeyspaceOrder,
  ports: KeyspacesPorts,
): Promise<KeyspaceNow> {
  await check(name, ports)
  const map = await changeMap(ports.node, ports.map(), map => {
    const own = keyspaceIn(map, name)
    if (own === undefined) return { keyspaces: { [name]: begun(map, name, groups, ports.anchors) } }
    const owner = ownerOf(map, name)
    if (groups !== undefined && owner !== ownerOf(map, groups)) {
      const its = owner === name ? 'groups of its own' : `the groups of ${owner}`
      throw refused(`keyspace ${name} already exists, with ${its}`)
    }
    const { ends, ...stays } = own
    return ends && { keyspaces: { [name]: stays } }
  })
  await afterEffect(`${name} has been created; repeat the request to wait for all nodes`, () =>
    whenStored(map, ports),
  )
  return { keyspace: name, shards: shardsOf(map, name)?.length ?? 0, groups: ownerOf(map, name) }
}

/** Resolves when all nodes know that it is gone. Throws `HttpProblem` with what keeps it. */
export async function endKeyspace(
  name: string,
  withData: boolean,
  ports: KeyspacesPorts,
): Promise<KeyspaceEnd> {
  await check(name, ports)
  const change = (next: (own: MapKeyspace) => MapKeyspace | null | undefined) =>
    changeMap(ports.node, ports.map(), map => {
      const own = keyspaceIn(map, name)
      if (own === undefined) return undefined
      if (ownerOf(map, name) === name)
        throw refused(`${name} has its own replication groups, so it cannot be removed`)
      const changed = next(own)
      return changed === undefined ? undefined : { keyspaces: { [name]: changed } }
    })
  if (name === ports.anchors) throw refused(`${name} stores the results of requests with an Idempotency-Key`)
  const remove = async (ending: ShardMap): Promise<KeyspaceEnd> => {
    await whenStored(ending, ports)
    if (withData) {
      if (!(await clear(name, ports))) return { keyspace: name, isGone: false }
    } else if (!(await isEmpty(name, ports))) {
      await change(({ ends, ...stays }) => ends && stays)
      throw hasRows(name)
    }
    const last = await change(({ ends }) => (ends ? null : undefined))
    if (keyspaceIn(last, name) !== undefined) {
      const cause = `another request has created ${name} again`
      throw withData
        ? new HttpProblem(`${cause}; its earlier rows have been deleted`, 504, 'outcome-unknown')
        : refused(cause)
    }
    await afterEffect(`${name} has been removed`, () => whenStored(last, ports))
    return { keyspace: name, isGone: true }
  }
  if (keyspaceIn(await change(() => undefined), name) === undefined) return { keyspace: name, isGone: true }
  // Those who use it must not notice a refusal.
  if (!withData && !(await isEmpty(name, ports))) throw hasRows(name)
  const ending = await change(own => (own.ends ? undefined : { ...own, ends: true }))
  return afterEffect(partlyRemoved(name, withData), () => remove(ending))
}

const hasRows = (name: string): HttpProblem =>
  refused(`${name} has rows: add --with-data (?data=true) to delete them`)

function partlyRemoved(name: string, withData: boolean): string {
  const rows = withData ? ', and some rows may have been deleted' : ''
  return `${name} now rejects writes${rows}; repeat the removal to finish it, or cancel it with: synod keyspace add ${name}`
}

/** [KS6] For the steps that follow a change, where 503 would wrongly say that nothing happened. */
async function afterEffect<Result>(effect: string, steps: () => Promise<Result>): Promise<Result> {
  try {
    return await steps()
  } catch (error) {
    if (!(error instanceof HttpProblem) || error.status !== 503) throw error
    throw new HttpProblem(`${error.message}; ${effect}`, 504, 'outcome-unknown')
  }
}

async function check(
  name: string,
  { clusterVersion, isEverywhere, isApplication }: KeyspacesPorts,
): Promise<void> {
  if (isEverywhere || isApplication)
    throw refused('an application stores actors, and does not support keyspace changes')
  const { error } = keyspaceName.safeParse(name)
  if (error !== undefined) throw new HttpProblem(`${JSON.stringify(name)}: ${error.issues[0]?.message}`)
  if (shopKeyspaces.includes(name)) throw refused(`${name} belongs to the shop`)
  if (name === scenarioKeyspace) throw refused(`${name} is reserved for a fault scenario`)
  await awaitBootstrap(clusterVersion)
}

function keyspaceIn({ keyspaces, registers = {} }: ShardMap, name: string): MapKeyspace | undefined {
  if (Object.hasOwn(registers, name)) throw refused(`${name} is a quorum keyspace, so it cannot be changed`)
  return Object.hasOwn(keyspaces, name) ? keyspaces[name] : undefined
}

/** The keyspace that has the groups of this one. */
function ownerOf(map: ShardMap, name: string): string {
  const { groups } = settingsOf(map, name)
  return typeof groups === 'string' ? groups : name
}

/** [KS1] A new keyspace copies the shards of another one, so no group has to be started or moved. */
function begun(map: ShardMap, name: string, groups: string | undefined, anchors: string): MapKeyspace {
  const isFirst = !hasShop(map) && name < anchors
  const host = groups ?? (isFirst || shardsOf(map, 'kv') === undefined ? anchors : 'kv')
  const shards = shardsOf(map, host)
  if (shards === undefined) {
    const known = Object.keys(map.keyspaces).sort().join(', ')
    throw new HttpProblem(`${host} has no groups to share; keyspaces with groups: ${known}`)
  }
  const home = ownerOf(map, host)
  const isSame = home === ownerOf(map, anchors) && shards.length === shardsOf(map, anchors)?.length
  if (isFirst && !isSame)
    throw refused(`${name} sorts before ${anchors} by name, and so must share its groups`)
  const count = Object.values(map.keyspaces).reduce((sum, one) => sum + one.shards.length, shards.length)
  if (count > maxShards)
    throw refused(`a cluster can have at most ${maxShards} shards: remove a keyspace first`)
  const own = shards.map(({ group, from, to }, at) => ({ shard: `${name}.${at}`, group, from, to }))
  return { partition: 'hash', shards: own, home }
}
