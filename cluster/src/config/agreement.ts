/**
 * The settings that must be the same on all nodes of a cluster: its members and its keyspaces. Each node makes the
 * first shard map from them by itself. With different maps, nodes would silently look for the same key in different
 * groups.
 */
import { createHash } from 'node:crypto'
import type { ShardMap } from '@synod/actors'
import {
  type ConfigCheck,
  clusterVersions,
  newestClusterVersion,
  olderClusterVersions,
  termsFit,
} from '@synod/runtime/host'
import { z } from 'zod'
import { type History, restoreOfferSchema, timelineSchema } from './history.ts'
import { changedSettings, type KeyspaceSettings, written } from './keyspaces.ts'
import { release } from './release.ts'
import { keyspacesOf, placementTexts, settingsOf } from './stored-layout.ts'

const settingsSchema = z.object({
  shards: z.int().exactOptional(),
  groups: z.union([z.int(), z.string()]).exactOptional(),
  replicas: z.int().exactOptional(),
  replication: z.string().exactOptional(),
  read: z.int().exactOptional(),
  write: z.int().exactOptional(),
  weights: z.record(z.string(), z.int()).exactOptional(),
})
/** Other releases may add fields. */
const termsSchema = z.object({
  /**
   * Covers the place of every group and shard in the map. If it differs, the nodes disagree. The other fields only
   * help to explain the difference.
   */
  digest: z.string(),
  release: z.string().exactOptional(),
  /** The cluster version that the node has stored, and the one that it writes. A node without one omits both (LV6, LV14). */
  level: z.int().exactOptional(),
  written: z.int().exactOptional(),
  /** The cluster versions that the release knows → the first release with each. */
  levels: z.record(z.string(), z.string()).exactOptional(),
  /** Of the timeline of a restored cluster. */
  id: z.string().optional(),
  timeline: timelineSchema.optional(),
  restore: restoreOfferSchema.optional(),
  /** The id that the cluster has given itself (LV8), once the node has heard of it. */
  named: z.string().exactOptional(),
  /** The node has no data. */
  isNew: z.literal(true).exactOptional(),
  /** Such a node was started as a drill. */
  isDrill: z.literal(true).exactOptional(),
  members: z.array(z.string()).readonly().exactOptional(),
  keyspaces: z.record(z.string(), settingsSchema).exactOptional(),
})
type Terms = z.output<typeof termsSchema>

export interface AnnouncedVersions {
  readonly stored: number
  readonly written: number
}

/** What the terms of a peer say about its release and its cluster version. */
export interface PeerVersion {
  readonly node: string
  readonly release: string
  /** The newest cluster version that the release supports. */
  readonly knows: number
  readonly versions: AnnouncedVersions | undefined
}

/** [LV3] The cluster version of this node. */
export interface VersionExchange {
  announced(): AnnouncedVersions | undefined
  /** Called for each peer whose other terms agree. Returns a reason to reject it. `clusterId` comes only from a founder. */
  onHandshake(peer: PeerVersion, clusterId?: string): string | undefined
}

/** Room for the terms that are added while the node runs. */
const reserve = ' '.repeat(1_024)

export function agreementOf(
  node: string,
  members: readonly string[],
  map: ShardMap,
  history?: History,
  version?: VersionExchange,
  named: () => string | undefined = () => undefined,
): ConfigCheck {
  const digest = digestOf(map)
  const keyspaces = Object.fromEntries(keyspacesOf(map).map(name => [name, settingsOf(map, name)]))
  const brief = { digest, release, levels: known }
  const full = { ...brief, members, keyspaces }
  const fixedTerms = termsFit(JSON.stringify({ ...full, level: newestClusterVersion, reserve }))
    ? full
    : brief
  const present = () => {
    const own = version?.announced()
    return { ...(own && { level: own.stored, written: own.written }), named: named() }
  }
  return {
    get terms() {
      return JSON.stringify({ ...fixedTerms, ...present(), ...history?.announced() })
    },
    differs(peer, theirs) {
      const terms = termsIn(theirs)
      const own = { ...full, ...present(), ...history?.required() }
      const reason = difference({ node, terms: own }, { node: peer, terms })
      if (reason !== undefined) return reason
      history?.met(peer, terms)
      return version?.onHandshake(versionIn(peer, terms), members.includes(peer) ? terms.named : undefined)
    },
  }
}

function versionIn(node: string, terms: Terms): PeerVersion {
  const { level: stored, written, levels: versions = {}, release = 'an unknown release' } = terms
  return {
    node,
    release,
    knows: Math.max(0, ...Object.keys(versions).map(Number)),
    versions: stored === undefined || written === undefined ? undefined : { stored, written },
  }
}

/** Hashes the places in words, not the map as it is written, because another release may write it differently. */
export function digestOf(map: ShardMap): string {
  const places = [...placementTexts(map)].map(([what, where]) => `${what} ${where}\n`)
  return createHash('sha256').update(places.sort().join('')).digest('hex').slice(0, 32)
}

/** Includes the older versions, so that a node learns of the members that still run one of them (LV16, LV18). */
const known = Object.fromEntries(
  [...olderClusterVersions, ...clusterVersions].map(one => [one.version, one.release]),
)

interface Side {
  readonly node: string
  readonly terms: Omit<Terms, 'named'> & { readonly named?: string | undefined }
}

/** Must be short to fit the reason of a close frame, so the remedy comes first. */
function difference(own: Side, other: Side): string | undefined {
  const apart =
    drillDiffers(own, other) ??
    drillDiffers(other, own) ??
    clustersDiffer(own, other) ??
    versionsDiffer(own, other) ??
    versionsDiffer(other, own) ??
    timelinesDiffer(own, other)
  if (apart !== undefined || own.terms.digest === other.terms.digest) return apart
  return (
    membersDiffer(own, other) ??
    keyspacesDiffer(own, other) ??
    'give both nodes the same keyspaces, in the same order'
  )
}

/** [LV7] One node no longer knows, or does not know yet, what the cluster of the other one writes. */
function versionsDiffer({ terms: { level: version, levels: ours } }: Side, other: Side): string | undefined {
  const { levels: theirs = {} } = other.terms
  if (version === undefined || ours === undefined || Object.hasOwn(theirs, version)) return undefined
  const numbers = Object.keys(theirs).map(Number)
  const oldest = Math.min(...numbers)
  if (numbers.length > 0 && version < oldest)
    return `run ${theirs[oldest]} on ${other.node} first: its release is too far ahead`
  return `this cluster has finalized ${ours[version]}: run that or a later release on ${other.node}`
}

/** [HD35] An empty node would otherwise adopt the history of production, as after the loss of its disk. */
function drillDiffers(drill: Side, { node, terms }: Side): string | undefined {
  if (!drill.terms.isDrill || terms.isNew || terms.timeline?.takeover?.isDrill) return undefined
  return `give the drill its own members, or remove that option: ${drill.node} is a drill, and ${node} is not`
}

/** [LV8] Two clusters with the same name and secret must not mix. */
function clustersDiffer({ terms: { named: ours } }: Side, { node, terms: { named: theirs } }: Side) {
  if (ours === undefined || theirs === undefined || ours === theirs) return undefined
  return `${node} belongs to another cluster with this name and secret; fix the address, or rename one`
}

/** [BU30] Each restore starts a new timeline. A new node has none yet, and adopts that of a peer. */
function timelinesDiffer(own: Side, other: Side): string | undefined {
  if (own.terms.isNew || other.terms.isNew) return undefined
  const [ours = 'original', theirs = 'original'] = [own.terms.id?.slice(0, 8), other.terms.id?.slice(0, 8)]
  if (ours === theirs) return undefined
  return `empty the data folder of the node on the wrong timeline: ${own.node} has ${ours}, ${other.node} ${theirs}`
}

function membersDiffer(own: Side, other: Side): string | undefined {
  const [ours, theirs] = [own.terms.members, other.terms.members].map(members => members?.join(' '))
  if (ours === undefined || theirs === undefined || ours === theirs) return undefined
  return `give both nodes the same members, in the same order: ${own.node} has ${ours}, ${other.node} ${theirs}`
}

function keyspacesDiffer(own: Side, other: Side): string | undefined {
  const [ours, theirs] = [own.terms.keyspaces, other.terms.keyspaces]
  if (ours === undefined || theirs === undefined) return undefined
  for (const name of new Set([...Object.keys(ours), ...Object.keys(theirs)])) {
    const [here, there] = [ours[name], theirs[name]]
    const same = 'give both nodes the same keyspaces'
    if (here === undefined) return `${same}: ${own.node} has no ${name}`
    if (there === undefined) return `${same}: ${other.node} has no ${name}`
    const changed = changedSettings(here, there)
    if (Object.keys(changed).length > 0) {
      return `${same}: ${own.node} has ${said(name, changed)}, ${other.node} ${said(name, changedSettings(there, here))}`
    }
  }
  return undefined
}

/** `kv: { shards: 3 }` */
function said(name: string, settings: Partial<KeyspaceSettings>): string {
  return written({ [name]: settings }).replace(/^keyspaces: \{ (.*) \}$/, '$1')
}

/** Undefined if the terms had no space for the founding members. */
export function foundersIn(terms: string): readonly string[] | undefined {
  return termsIn(terms).members
}

/** Undefined if the cluster was never restored. */
export function restorePointIn(terms: string): string | undefined {
  return termsIn(terms).timeline?.restorePoint
}

/** Unreadable terms agree with nothing. */
function termsIn(text: string): Terms {
  try {
    return termsSchema.parse(JSON.parse(text))
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof z.ZodError) return { digest: '' }
    throw error
  }
}
