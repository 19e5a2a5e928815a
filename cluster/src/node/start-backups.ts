/** Connects manual and scheduled backups to a started node. */
import { createHash } from 'node:crypto'
import { hostname } from 'node:os'
import { directoryGroup, type ShardMap, type TokenTable } from '@synod/actors'
import { monotonicMs, oldestClusterVersion } from '@synod/runtime/host'
import { supports } from '@synod/runtime/protocol'
import { checkRecipients } from '../backup/encryption.ts'
import { IsolatedFs } from '../backup/scheduled/isolated-fs.ts'
import type { Owner } from '../backup/scheduled/retention.ts'
import { tickMs } from '../backup/scheduled/schedule.ts'
import { BackupScheduler, type BackupStatus } from '../backup/scheduled/scheduler.ts'
import { savedTokens, securityOf } from '../backup/security.ts'
import { BackupSource } from '../backup/source.ts'
import { isBucket, recipientsOf } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import { readLayout, storeFacts } from '../config/stored-layout.ts'
import { Failure } from '../process/failure.ts'
import type { Log } from './logging/log.ts'
import { currentMap, leadsDirectory } from './members/directory.ts'
import type { StartedActors } from './start-actors.ts'

export interface Backups {
  readonly source: BackupSource
  /** Undefined without scheduled backups. */
  last(): BackupStatus | undefined
  /** [BU88] Stores a last restore point, if the bucket is the only other copy of the data. Never rejects. */
  flush(): Promise<void>
  stop(): void
}

/** A new cluster gets its id when all members have met. Backups wait this long for that. */
const clusterIdTimeoutMs = 15_000

const createTimeoutMs = 2_000
const flushTimeoutMs = 10_000

/**
 * [BU24] A usable folder exists by the time the node is ready. The scheduler reports and retries any other.
 * [BU91] Throws `Failure` for an invalid recipient.
 */
export async function createBackupFolder({ backup }: NodeConfig, log: Log): Promise<void> {
  if (backup === undefined) return
  await checkRecipients(recipientsOf(backup.encryption))
  if (isBucket(backup.folder)) return
  const fs = new IsolatedFs(createTimeoutMs)
  // Nothing else may be keeping the event loop alive yet.
  const keepAlive = setInterval(() => undefined, createTimeoutMs)
  try {
    await fs.call('mkdir', backup.folder)
  } catch (error) {
    log('warn', 'cannot create the backup folder yet', { why: String(error) })
  } finally {
    clearInterval(keepAlive)
    fs.close()
  }
}

export function startBackups(
  config: NodeConfig,
  actors: StartedActors,
  readTokens: () => TokenTable | undefined,
  log: Log,
): Backups {
  const { backup, cluster, node, keyspaces, data } = config
  const { running, present, agreement, level, records } = actors
  const clusterId = (): string | null => level.report().identity?.id ?? null
  const isUpgraded = recordOrigin(data, actors)
  const dataDisk = { folder: data, budget: actors.capacity.budget }
  const source = new BackupSource({
    dataDisk,
    encryption: backup?.encryption,
    ...(backup && isBucket(backup.folder) && { retention: { keep: backup.keep, everyMs: backup.everyMs } }),
    storedLevel: () => running.storedLevel(),
    node: running,
    cluster,
    keyspaces,
    earlier: agreement.earlier,
    clusterId,
    isUpgraded,
    security() {
      const tokenNames = readTokens()?.tokens.map(({ name }) => name)
      return { ...securityOf(config), ...(tokenNames && { tokenNames }) }
    },
    tokens() {
      const table = readTokens()
      return table && supports(running.storedLevel(), 'tokenBackups') ? savedTokens(table) : undefined
    },
    timeline: () => actors.timeline(),
    level: levelReader(actors),
    async map() {
      const { source, map } = await currentMap(running, present.now)
      if (source !== 'directory') throw new Failure('the directory has no leader')
      return map
    },
  })
  if (backup === undefined)
    return { source, last: () => undefined, flush: async () => undefined, stop: () => undefined }

  let readyMs = Number.POSITIVE_INFINITY
  void running.whenReady.then(() => {
    readyMs = monotonicMs()
  })
  const owner = (): Owner | undefined => {
    const isRestored = clusterId() !== null && level.clusterId.generated() === undefined
    if (clusterId() === null && !isUpgraded && monotonicMs() - readyMs < clusterIdTimeoutMs) return undefined
    return {
      cluster,
      clusterId: clusterId(),
      timelineId: actors.timeline()?.id,
      parentId: actors.timeline()?.parent,
      isRestored,
      isUpgraded,
    }
  }
  // Pods of different namespaces have the same host name, folder and node name.
  const peers = isBucket(backup.folder) ? config.members.map(({ host }) => host) : []
  const scheduler = new BackupScheduler(backup, {
    source,
    dataDisk,
    cluster,
    owner,
    writerId: createHash('sha256')
      .update([hostname(), data, node, ...peers].join(' '))
      .digest('hex')
      .slice(0, 12),
    isLeader: () => leadsDirectory(running),
    wallMs: () => Date.now(),
    monotonicMs,
    log,
  })
  records.metrics.backups = () => ({
    ...backup,
    ...scheduler.status(),
    failures: scheduler.failures,
    isEncrypted: Boolean(backup.encryption),
  })
  const timer = setInterval(() => void scheduler.tick(), tickMs).unref()
  return {
    source,
    last: () => scheduler.status(),
    async flush() {
      const hasPeers = present.nodes().some(({ id, hasLeft }) => id !== node && !hasLeft)
      if (!isBucket(backup.folder) || hasPeers || (await scheduler.flush(flushTimeoutMs))) return
      const why = scheduler.status().problem ?? `no restore point within ${flushTimeoutMs / 1_000} s`
      log('error', 'the last writes are not in the bucket: keep the data folder', { why })
    },
    stop() {
      clearInterval(timer)
      scheduler.stop()
    },
  }
}

/** [BU20] Returns whether a release before 0.3.0 created the data folder. Only the first start can tell, so it is stored. */
function recordOrigin(data: string, { running, level }: StartedActors): boolean {
  const recorded = readLayout(data)?.isUpgraded
  if (recorded !== undefined) return recorded
  const isUpgraded = !level.report().isNew && !supports(running.storedLevel(), 'timelines')
  storeFacts(data, { isUpgraded })
  return isUpgraded
}

/** [BU27] The store of an emptied or joining node has the oldest level until the node has heard from its peers. */
export function levelReader({
  running,
  level,
}: Pick<StartedActors, 'running' | 'level'>): (map: ShardMap) => number | undefined {
  let isKnown = false
  return map => {
    isKnown ||=
      running.storedLevel() > oldestClusterVersion ||
      (!level.report().isNew && running.identity?.amnesiac === false)
    const members = map.groups[directoryGroup]?.members ?? []
    if (!isKnown && members.filter(id => level.incarnations().has(id)).length > members.length / 2) {
      level.tick()
      isKnown = true
    }
    return isKnown ? running.storedLevel() : undefined
  }
}
