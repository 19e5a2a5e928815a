/** Gives a local cluster new data: that of a backup, or none (../../backup/SPEC.md, BU36). */

import { quorums } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { readBackup } from '../../backup/file.ts'
import type { Begin } from '../../backup/format.ts'
import { foundingRefusal, markFresh } from '../../backup/founding-check.ts'
import type { GroupStates } from '../../backup/group-states.ts'
import { emptyRecord, saveFolderRecord } from '../../backup/head/folder-record.ts'
import { BackupPrefix } from '../../backup/head/prefix.ts'
import {
  checkRequest,
  planRestore,
  planWithoutHead,
  type RestorePlan,
} from '../../backup/head/restore-plan.ts'
import {
  copyStaged,
  layoutOf,
  type Restore,
  requireKeyspaces,
  restoreNode,
  stageBackup,
  stagingFolder,
} from '../../backup/restore.ts'
import { restoreReport } from '../../backup/restore-report.ts'
import { salvageGaps } from '../../backup/salvage/report.ts'
import { type Scratch, withScratch } from '../../backup/scratch.ts'
import { securityWarnings } from '../../backup/security.ts'
import { newTimeline } from '../../backup/timeline.ts'
import { isBucket } from '../../config/backup.ts'
import type { ClusterConfig, KeyspaceSettings } from '../../config/config.ts'
import type { Takeover } from '../../config/history.ts'
import { mapOf } from '../../config/shard-map.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { endedEarly } from '../signals.ts'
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

/** The backup is loaded in its folder, which may be a volume of its own. The other nodes get copies. */
const firstNode = 'n1'

/** Returns the configuration that fits the data. The caller commits the replacement, or rolls it back. */
export async function prepareData(
  config: ClusterConfig,
  options: DataOptions,
  replacement: Replacement,
  signal?: AbortSignal,
): Promise<ClusterConfig> {
  const { data } = config
  const { fresh, restore } = options
  replacement.rollBack()
  if (!fresh && restore === undefined) {
    // [BU140] The nodes check only the name that they get.
    const isUnnamed = config.cluster === undefined && readLayout(data) === undefined
    const refusal = isUnnamed ? await foundingRefusal(config) : undefined
    if (refusal !== undefined) throw new Failure(refusal)
    return config
  }
  if (!fresh && readLayout(data) !== undefined) {
    throw new Failure(
      `${data} already contains data: specify an empty folder with --data, or add --fresh`,
      exitCode.usage,
    )
  }
  const nodes = Array.from({ length: config.nodes }, (_, index) => `n${index + 1}`)
  let settled = config
  const { source, takeover, head } = await planData(config, options)
  if (restore === undefined) {
    replacement.begin(nodes, [config.tokenFile])
    settleLayout(replacement.staged(), config)
    for (const id of nodes) markFresh(replacement.staged(id))
    if (takeover && config.backup)
      for (const id of nodes)
        saveFolderRecord(replacement.staged(id), config.backup.folder, { ...emptyRecord, takeover })
  } else {
    const { path, atMs, timeline } = source ?? restore
    const identityFile = restore.identity
    const onBegin = (begin: Begin): void => {
      rejectIncomplete(begin, data)
      settled = withSecurity(begin, { ...config, keyspaces: restoredKeyspaces(begin, config) }, options)
      replacement.begin(nodes, [restore.path, identityFile, config.tokenFile])
    }
    const load = async (scratch: Scratch): Promise<void> => {
      const copies = await readBackup(path, atMs, timeline, {
        scratch,
        onBegin,
        identity: identityFile,
        indexesOf: (_, machine) => machine.indexes,
      })
      if (takeover && !takeover.isDrill) {
        for (const warning of copies.warnings) options.report?.(`warning: ${warning}`)
        const { message } = await restoreReport(copies, { atMs, isDrill: false }, head)
        options.report?.(message)
      }
      await stage(settled, copies, scratch, replacement, takeover)
    }
    await withScratch(load, { folder: stagingFolder(replacement.staged(firstNode)), signal }).catch(error => {
      throw signal?.aborted === true ? endedEarly() : error
    })
  }
  replacement.install()
  return settled
}

/** The launcher only reads the head. The nodes claim when they run, so a failed start leaves the prefix unchanged. */
async function planData(
  { cluster, backup }: ClusterConfig,
  { fresh, restore, report }: DataOptions,
): Promise<RestorePlan> {
  // A cluster without a configured name gets a new one, and so a head of its own.
  if (cluster === undefined || backup === undefined || !isBucket(backup.folder) || restore?.isDrill)
    return restore ? planWithoutHead(restore, backup?.folder) : { source: undefined }
  const prefix = new BackupPrefix({
    cluster,
    settings: backup,
    record: emptyRecord,
    save: () => undefined,
    log: (level, message) => report?.(level === 'info' ? message : `warning: ${message}`),
  })
  try {
    if (restore !== undefined) await checkRequest(prefix, restore, true)
    return await planRestore(prefix, { restore, hasPeers: true, isFresh: fresh })
  } finally {
    prefix.close()
  }
}

function rejectIncomplete(begin: Begin, data: string): void {
  const incomplete = salvageGaps(begin)
  if (incomplete.length > 0 && readLayout(data) !== undefined) {
    throw new Failure(
      `the backup lacks data of ${incomplete.join(', ')}, and --fresh could delete the last replicas: ` +
        'restore it to an empty folder with --data; nothing was changed',
      exitCode.usage,
    )
  }
}

/** [BU37] A restore into a new folder keeps the security settings that the backup has recorded. */
function withSecurity(begin: Begin, config: ClusterConfig, { inherit, report }: DataOptions): ClusterConfig {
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
function restoredKeyspaces(begin: Begin, config: ClusterConfig): ClusterConfig['keyspaces'] {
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

async function stage(
  config: ClusterConfig,
  copies: GroupStates,
  scratch: Scratch,
  replacement: Replacement,
  takeover: Takeover | undefined,
): Promise<void> {
  const { cluster, nodes, keyspaces } = settleLayout(replacement.staged(), config)
  const map = mapOf({ members: nodes.map(id => ({ id })), keyspaces })
  requireKeyspaces(copies.begin, map)
  const staged = await stageBackup(copies, scratch, map)
  const timeline = newTimeline(copies.begin, Date.now(), takeover)
  for (const id of nodes.toReversed()) {
    await scratch.pause()
    const target = { cluster, data: replacement.staged(id), node: nodeId(id), map, timeline }
    restoreNode(id === firstNode ? staged : await copyStaged(staged, target), target)
    // Opening a store verifies its checksums.
    openSqlite(target.data).close()
  }
}
