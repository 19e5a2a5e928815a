/** Gives a local cluster new data: that of a backup, or none (../backup/SPEC.md, BU36). */

import { quorums } from '@synod/actors'
import { openSqlite, StorageError } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import type { Copies } from '../backup/copies.ts'
import { readBackup } from '../backup/file.ts'
import { layoutOf, type Restore, restoreNode } from '../backup/restore.ts'
import { securityWarnings } from '../backup/security.ts'
import { newTimeline } from '../backup/timeline.ts'
import type { ClusterConfig, KeyspaceSettings } from '../config/config.ts'
import { mapOf } from '../config/shard-map.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { readLayout, settleLayout } from './data-folder.ts'
import type { Replacement } from './replacement.ts'

export interface DataOptions {
  readonly fresh: boolean
  /** The backup with which the cluster begins. */
  readonly restore?: Restore | undefined
  /** The settings that the operator has not chosen. A new folder takes them from the backup. */
  readonly inherit?: { readonly tls: boolean; readonly requireToken: boolean }
  /** Receives what the operator must know about a restore. */
  readonly report?: (line: string) => void
}

/** Returns the configuration that fits the data. The caller commits the replacement, or rolls it back. */
export async function prepareData(
  config: ClusterConfig,
  options: DataOptions,
  replacement: Replacement,
): Promise<ClusterConfig> {
  const { data } = config
  const { fresh, restore } = options
  replacement.rollBack()
  if (!fresh && restore === undefined) return config
  if (!fresh && readLayout(data) !== undefined) {
    throw new Failure(
      `${data} already contains data: specify an empty folder with --data, or add --fresh`,
      exitCode.usage,
    )
  }
  const copies = restore && (await readBackup(restore.path, restore.atMs, restore.timeline))
  const { missing = [], recovering = [] } = copies?.begin.salvage ?? {}
  const incomplete = [...missing, ...recovering]
  if (incomplete.length > 0 && readLayout(data) !== undefined) {
    throw new Failure(
      `the backup lacks data of ${incomplete.join(', ')}, and --fresh could delete the last replicas: ` +
        'restore it to an empty folder with --data; nothing was changed',
      exitCode.usage,
    )
  }
  const settled = copies
    ? withSecurity(copies, { ...config, keyspaces: restoredKeyspaces(copies, config) }, options)
    : config
  const nodes = Array.from({ length: config.nodes }, (_, index) => `n${index + 1}`)
  replacement.begin(nodes, [restore?.path, config.tokenFile])
  stage(settled, copies, replacement)
  replacement.install()
  return settled
}

/** [BU37] */
function withSecurity(
  { begin }: Copies,
  config: ClusterConfig,
  { inherit, report }: DataOptions,
): ClusterConfig {
  const original = readLayout(config.data) === undefined ? begin.security : undefined
  let secured = config
  if (inherit?.tls && original?.tls && config.tls === undefined) {
    secured = { ...secured, tls: true }
    report?.(
      'keeping TLS of the original cluster, with a new local CA; use --config or --cert-file for your own certificate',
    )
  }
  if (inherit?.requireToken && original?.requireToken && !config.requireToken) {
    secured = { ...secured, requireToken: true }
    report?.('keeping access.requireToken of the original cluster, with new built-in tokens')
  }
  for (const warning of securityWarnings(begin, secured)) report?.(`warning: ${warning}`)
  return secured
}

/** [BU5] Applies the `shards` and `groups` that the configuration sets explicitly. */
function resharded(
  original: ClusterConfig['keyspaces'],
  { keyspaces, unsaid }: ClusterConfig,
): Record<string, KeyspaceSettings> {
  const layout = { ...original }
  for (const [name, settings] of Object.entries(original)) {
    const configured = keyspaces[name]
    if (configured === undefined) continue
    const setsGroups = !unsaid[name]?.includes('groups') && settings.replication !== quorums
    let { shards } = unsaid[name]?.includes('shards') ? settings : configured
    let { groups } = setsGroups ? configured : settings
    // Each group needs a shard.
    if (typeof groups === 'number' && groups > shards) {
      if (setsGroups) shards = groups
      else groups = shards
    }
    layout[name] = { ...settings, shards, groups }
  }
  for (const [name, settings] of Object.entries(layout)) {
    if (typeof settings.groups !== 'string') continue
    const host = layout[settings.groups]
    if (settings.groups === original[name]?.groups && host?.groups === original[settings.groups]?.groups)
      continue
    if (typeof host?.groups !== 'number' || host.replication === quorums) {
      throw new Failure(
        `${name} would share the groups of ${settings.groups}, which has none of its own: configure a number of groups for ${name}; nothing was changed`,
        exitCode.usage,
      )
    }
    layout[name] = { ...settings, replicas: host.replicas, replication: host.replication }
  }
  return layout
}

/** [BU5] The keyspaces of the backup. The configuration may select other shards, groups and log protocols. */
function restoredKeyspaces({ begin }: Copies, config: ClusterConfig): ClusterConfig['keyspaces'] {
  const { keyspaces, unsaid, nodes } = config
  const configuredLog = (name: string): string | undefined => {
    const replication = keyspaces[name]?.replication
    return replication === quorums || unsaid[name]?.includes('replication') ? undefined : replication
  }
  const restored = resharded(layoutOf(begin, nodes), config)
  for (const [name, settings] of Object.entries(restored)) {
    if (settings.replication === quorums) continue
    const host = typeof settings.groups === 'string' ? settings.groups : name
    const replication = configuredLog(host) ?? settings.replication
    if ((configuredLog(name) ?? replication) !== replication) {
      throw new Failure(
        `in the backup, ${name} shares the groups of ${host}: configure the same replication for both; nothing was changed`,
        exitCode.usage,
      )
    }
    restored[name] = { ...settings, replication }
  }
  return restored
}

function stage(config: ClusterConfig, copies: Copies | undefined, replacement: Replacement): void {
  const { cluster, nodes, keyspaces } = settleLayout(replacement.staged(), config)
  if (copies === undefined) return
  const map = mapOf({ members: nodes.map(id => ({ id })), keyspaces })
  const timeline = newTimeline(copies.begin, Date.now())
  try {
    for (const id of nodes) {
      const data = replacement.staged(id)
      restoreNode(copies, { cluster, data, node: nodeId(id), map, timeline })
      // Opening a store verifies its checksums.
      openSqlite(data).close()
    }
  } catch (error) {
    throw error instanceof StorageError ? new Failure(error.message) : error
  }
}
