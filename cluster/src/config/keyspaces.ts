/** Settles keyspaces: derives missing settings from the other keyspaces and the number of nodes. */

import { inspect, isDeepStrictEqual } from 'node:util'
import { defaultReplication, fewestGroups, quorums, shopKeyspaces } from '@synod/actors'
import { type QuorumSettings, quorumSettings } from './quorums.ts'
import { keyspaceDefaults, type SharedInput } from './schema.ts'
import { suggestion } from './suggestions.ts'

export interface KeyspaceSettings extends QuorumSettings {
  readonly shards: number
  /** The number of replicated groups for the shards, or the keyspace whose groups they share. */
  readonly groups: number | string
  readonly replicas: number
  readonly replication: string
}
/**
 * The settings of each keyspace that were left to the defaults. Older data may have been created with other values,
 * and keeps them.
 */
export type Unsaid = Readonly<Record<string, readonly (typeof settled)[number][]>>

type GivenKeyspace = SharedInput['keyspaces'][string]
interface Given {
  readonly keyspaces: Readonly<Record<string, GivenKeyspace>>
  readonly nodes: number
}
/** Throws if there is a problem. */
type Refuse = (keyspace: string, setting: string | undefined, problem: string | undefined) => void

/**
 * The general keyspace, and those of the shop. A file changes their settings, adds others, or leaves out the shop.
 */
function builtIn(shop: boolean): SharedInput['keyspaces'] {
  const names = shop ? [...shopKeyspaces, 'kv'] : ['kv']
  return Object.fromEntries(names.map(name => [name, keyspaceDefaults]))
}
/** The settings without a default in the schema. */
const settled = ['shards', 'groups', 'replicas', 'replication'] as const
const defaultShards = 3
/** The settings that are the same for all keyspaces on a group. */
type OfGroup = Pick<KeyspaceSettings, 'replicas' | 'replication'>

export function settleKeyspaces(
  { keyspaces: said, shop = true }: Pick<SharedInput, 'keyspaces' | 'shop'>,
  nodes: number,
  refuse: Refuse,
): Record<string, KeyspaceSettings> {
  const given: Given = { keyspaces: { ...builtIn(shop), ...said }, nodes }
  const keyspaces: Record<string, KeyspaceSettings> = {}
  for (const [name, own] of Object.entries(given.keyspaces)) {
    if (!shop && shopKeyspaces.includes(name))
      refuse(name, undefined, 'belongs to the shop, and `shop` is false')
    const { replicas, replication } = ofGroup(given, name)
    refuse(name, 'replicas', replicasProblem(replicas, nodes, replication))
    refuse(name, 'groups', groupsProblem(given, name))
    const { shards = defaultShards } = own
    const groups = hostOf(given, name) ?? own.groups ?? Math.min(shards, fewestGroups(nodes, replicas))
    const votes = quorumSettings(name, own, { replication, replicas, nodes }, (setting, problem) =>
      refuse(name, setting, problem),
    )
    keyspaces[name] = { shards, groups, replicas, replication, ...votes }
  }
  if (Object.values(keyspaces).every(({ replication }) => replication === quorums)) {
    refuse('kv', 'replication', 'at least one keyspace must use a replicated log')
  }
  return keyspaces
}

export function unsaidOf({ keyspaces, shop = true }: Pick<SharedInput, 'keyspaces' | 'shop'>): Unsaid {
  return Object.fromEntries(
    Object.entries({ ...builtIn(shop), ...keyspaces }).map(([name, own]) => [
      name,
      settled.filter(setting => own[setting] === undefined),
    ]),
  )
}

/** The settings in `made` that differ from `asked`; all of them if `asked` is missing. */
export function changedSettings(
  made: Partial<KeyspaceSettings>,
  asked: Partial<KeyspaceSettings> = {},
): Partial<KeyspaceSettings> {
  const changed = Object.entries(made).filter(
    ([key, value]) => !isDeepStrictEqual(asked[key as keyof KeyspaceSettings], value),
  )
  return Object.fromEntries(changed)
}

/** In the form of a configuration: `keyspaces: { payment: { groups: 1 } }`. */
export function written(keyspaces: Readonly<Record<string, Partial<KeyspaceSettings>>>): string {
  const line = inspect(keyspaces, {
    depth: Number.POSITIVE_INFINITY,
    breakLength: Number.POSITIVE_INFINITY,
    compact: true,
  })
  return `keyspaces: ${line.replace(/'([\w.-]+)'/g, '$1')}`
}

/**
 * The keyspace whose groups this one shares, or undefined if it has its own. By default, payment shares those of
 * orders, because users pay for their own orders. So a checkout commits over two groups instead of three.
 */
function hostOf(given: Given, name: string): string | undefined {
  const { groups, replicas, replication } = given.keyspaces[name] ?? keyspaceDefaults
  if (groups !== undefined) return typeof groups === 'string' ? groups : undefined
  if (name !== 'payment' || typeof given.keyspaces.orders?.groups === 'string') return undefined
  const theirs = ofGroup(given, 'orders')
  const fits =
    (replicas ?? theirs.replicas) === theirs.replicas &&
    (replication ?? theirs.replication) === theirs.replication
  return fits ? 'orders' : undefined
}

function ofGroup(given: Given, name: string): OfGroup {
  const own = given.keyspaces[name]
  const theirs = given.keyspaces[hostOf(given, name) ?? name]
  return {
    replicas: own?.replicas ?? theirs?.replicas ?? Math.min(3, given.nodes),
    replication: own?.replication ?? theirs?.replication ?? defaultReplication,
  }
}

function groupsProblem(given: Given, name: string): string | undefined {
  const { groups, shards = defaultShards } = given.keyspaces[name] ?? keyspaceDefaults
  const host = hostOf(given, name)
  if (host !== undefined) return sharingProblem(given, name, host)
  return Number(groups) > shards
    ? `${groups} groups need ${groups} shards, and the keyspace has ${shards}`
    : undefined
}

function sharingProblem(given: Given, name: string, host: string): string | undefined {
  if (given.keyspaces[host] === undefined) {
    return `there is no keyspace ${host}; ${suggestion(host, Object.keys(given.keyspaces))}`
  }
  if (host === name) return `${host} has no groups of its own to share`
  const further = hostOf(given, host)
  if (further !== undefined) {
    const other = further === name ? '' : `name ${further}, or `
    return `${host} shares the groups of ${further}: ${other}set ${host}: { groups: 1 }`
  }
  const [own, theirs] = [ofGroup(given, name), ofGroup(given, host)]
  if (theirs.replication === quorums) return `${host} has no groups to share: it is a quorum keyspace`
  if (own.replicas !== theirs.replicas) {
    return `the groups of ${host} have ${theirs.replicas} replicas, not ${own.replicas}`
  }
  if (own.replication === theirs.replication) return undefined
  return `the groups of ${host} are replicated by ${theirs.replication}, not by ${own.replication}`
}

function replicasProblem(replicas: number, nodes: number, replication: string): string | undefined {
  if (replicas > nodes) return `${replicas} replicas need ${replicas} nodes, and the cluster has ${nodes}`
  if (replicas % 2 === 0 && replication !== quorums)
    return `must be odd: ${replicas} replicas tolerate no more failures than ${replicas - 1}`
  return undefined
}
