/** Connects manual and scheduled backups to a started node. */
import { createHash } from 'node:crypto'
import { hostname } from 'node:os'
import { dataGroups, type GroupStatus, replicaAddress, type TokenTable } from '@synod/actors'
import { monotonicMs } from '@synod/runtime/host'
import { checkRecipients } from '../backup/encryption.ts'
import { ActiveWriter } from '../backup/head/active-writer.ts'
import type { LocalData } from '../backup/head/claim.ts'
import { LogCheck } from '../backup/head/log-check.ts'
import type { BackupPrefix } from '../backup/head/prefix.ts'
import { IsolatedFs } from '../backup/scheduled/isolated-fs.ts'
import type { Owner } from '../backup/scheduled/retention.ts'
import { tickMs } from '../backup/scheduled/schedule.ts'
import { BackupScheduler, type BackupStatus } from '../backup/scheduled/scheduler.ts'
import { listedTokens, savedTokens, securityOf } from '../backup/security.ts'
import { BackupSource } from '../backup/source.ts'
import { serverEncryption } from '../backup/storage/server-encryption.ts'
import { isBucket, recipientsOf } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import { readLayout } from '../config/stored-layout.ts'
import { Failure } from '../process/failure.ts'
import type { Log } from './logging/log.ts'
import { currentMap, leadsDirectory } from './members/directory.ts'
import { intentReader, isDrill } from './open-prefix.ts'
import type { StartedActors } from './start-actors.ts'

export interface Backups {
  readonly source: BackupSource
  /** Undefined without scheduled backups. */
  last(): BackupStatus | undefined
  /** [BU88] With a bucket: stops serving, and stores a last restore point. It can report a loss by throwing `Failure` (HD4). */
  flush(beforeDisconnect: () => void): Promise<void>
  stop(): void
}

/** A new cluster gets its id when all members have met. Backups wait this long for that. */
const clusterIdTimeoutMs = 15_000

const createTimeoutMs = 2_000
const statusTimeoutMs = 1_000
const localStatusTimeoutMs = 30_000

/**
 * [BU24] A usable folder exists by the time the node is ready. The scheduler reports and retries any other.
 * [BU91] Throws `Failure` for an invalid recipient.
 */
export async function createBackupFolder({ backup }: NodeConfig, log: Log): Promise<void> {
  if (backup === undefined) return
  await checkRecipients(recipientsOf(backup.encryption))
  if (isBucket(backup.folder)) {
    // [BU136] An invalid setting stops the node before it has opened its data.
    serverEncryption()
    return
  }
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
  const { running, present, clusterVersion, records } = actors
  const clusterId = (): string | null => clusterVersion.report().identity?.id ?? null
  const isUpgraded = (records.data.older ?? readLayout(data))?.isUpgraded === true
  const dataDisk = { folder: data, budget: actors.capacity.budget }
  const { prefix } = records.data
  const source: BackupSource = new BackupSource({
    dataDisk,
    encryption: backup?.encryption,
    ...(backup && isBucket(backup.folder) && { retention: { keep: backup.keep, everyMs: backup.everyMs } }),
    node: running,
    cluster,
    keyspaces,
    clusterId,
    isUpgraded,
    security() {
      const tokenNames = readTokens()?.tokens.map(({ name }) => name)
      return { ...securityOf(config), ...(tokenNames && { tokenNames }) }
    },
    tokens() {
      const table = readTokens()
      return table && savedTokens(table, backup?.leaseMs !== undefined)
    },
    timeline: () => actors.timeline(),
    clusterVersion: () => running.storedVersion(),
    async map() {
      // At a shutdown, the other members may be gone already.
      if (source.lastSlots !== undefined && dataGroups(present.now).length === 1) return present.now
      const current = await currentMap(running, present.now)
      if (current.source !== 'directory') throw new Failure('the directory has no leader')
      return current.map
    },
  })
  if (records.data.isDrill)
    log('warn', 'this is a drill: it takes no scheduled backups, and its writes are only on local disks', {})
  if (backup === undefined || records.data.isDrill)
    return { source, last: () => undefined, flush: async () => undefined, stop: () => undefined }

  let readyMs = Number.POSITIVE_INFINITY
  void running.whenReady.then(() => {
    readyMs = monotonicMs()
  })
  const owner = (): Owner | undefined => {
    // A member that was started without the option learns from its peers that the cluster is a drill.
    if (isDrill(config, actors.timeline())) return undefined
    const isRestored = clusterId() !== null && clusterVersion.clusterId.generated() === undefined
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
  const { writer, isDisconnected = () => false } =
    prefix === undefined ? {} : attachWriter(prefix, config, actors, source, () => scheduler, readTokens)
  const scheduler: BackupScheduler = new BackupScheduler(backup, {
    head: writer,
    delta() {
      const timeline = actors.timeline()
      // Only while the restored point is current does the head protect the base from retention.
      const isBaseCurrent = prefix?.claim.state === 'hold' && prefix.claim.head.timeline !== timeline?.id
      const delta = timeline && isBaseCurrent ? records.data.delta?.(timeline) : undefined
      return delta && { ...delta, stream: sequence => source.delta(delta, sequence) }
    },
    source,
    dataDisk,
    cluster,
    owner,
    writerId: createHash('sha256')
      .update([hostname(), data, node, ...peers].join(' '))
      .digest('hex')
      .slice(0, 12),
    isLeader: () => !isDisconnected() && leadsDirectory(running),
    isDisconnected,
    wallMs: () => Date.now(),
    monotonicMs,
    log,
  })
  records.metrics.backups = () => ({
    ...backup,
    ...scheduler.status(),
    failures: scheduler.failures + (prefix?.failures ?? 0),
    isEncrypted: Boolean(backup.encryption),
  })
  const timer = setInterval(() => void scheduler.tick(), tickMs).unref()
  return {
    source,
    last: () => scheduler.status(),
    async flush(beforeDisconnect) {
      if (writer === undefined || !running.ready() || isDrill(config, actors.timeline())) return
      // Workers and clients could otherwise write after the last restore point.
      actors.fence.addCondition(() => 'this node is shutting down', 'info')
      if (hasPeers(actors)) source.lastSlots = () => lastSlots(actors)
      await writer.stop(beforeDisconnect)
    },
    stop() {
      clearInterval(timer)
      scheduler.stop()
      prefix?.close()
    },
  }
}

/** From here on, the claim follows the running node, and the node serves only as the claim allows. */
function attachWriter(
  prefix: BackupPrefix,
  config: NodeConfig,
  actors: StartedActors,
  source: BackupSource,
  scheduler: () => BackupScheduler,
  readTokens: () => TokenTable | undefined,
): { readonly writer: ActiveWriter; isDisconnected(): boolean } {
  const { running, clusterVersion, fence, records } = actors
  // Its replica may still consider itself the leader, although the peers have elected another.
  let isDisconnected = false
  const intentOf = intentReader(prefix, records.data.restore)
  const planned = prefix.data()
  // A running node restores nothing more, and what an empty member has decided says nothing about its cluster.
  const atStart = planned && { ...planned, isEmpty: false }
  if (atStart?.hasPeers && atStart.timeline === undefined) prefix.claim.state = 'unknown'
  prefix.data = (): LocalData | undefined => {
    const timeline = clusterVersion.report().identity?.id
    if (timeline === undefined) return atStart
    return {
      ...intentOf(actors.timeline()),
      isEmpty: false,
      timeline,
      hasPeers: hasPeers(actors),
      mayClaim: atStart?.mayClaim === true || running.ready(),
      isLeader: !hasPeers(actors) || (!isDisconnected && leadsDirectory(running)),
      tokens: () => listedTokens(readTokens()),
    }
  }
  prefix.logCheck = new LogCheck(prefix.claim, () => source.cluster())
  const writer = new ActiveWriter(prefix, {
    scheduler,
    lastSlots: () => lastSlots(actors),
    async disconnect(before) {
      if (!hasPeers(actors) || dataGroups(actors.present.now).length !== 1) return false
      before?.()
      await running.disconnect()
      isDisconnected = true
      return true
    },
    isDisconnected: () => isDisconnected,
    restoresAtStart: records.data.restore !== undefined,
    end: actors.onFatal,
    hasQuorumKeyspaces: () => Object.keys(actors.present.now.registers ?? {}).length > 0,
    drain: () => fence.drain(),
    backUpTo: url => source.writeTo(url),
  })
  fence.addCondition(() => writer.handoverReason, 'info')
  fence.addCondition(
    () => writer.fenceReason,
    'error',
    () => prefix.claim.state !== 'stale',
  )
  fence.isRenewing = () => writer.isRenewing
  fence.reversibleReason = () => writer.reversibleReason
  // A full backup can take minutes, which the clients of a healthy release must not wait for.
  if (records.data.delta !== undefined) fence.handshakeReason = fence.reversibleReason
  fence.whenCurrent = () => writer.whenCurrent()
  fence.recordRevocations = timeoutMs => writer.recordRevocations(timeoutMs)
  fence.restartReason = () => writer.endReason
  running.whenReady
    .then(() => writer.start())
    .catch((error: unknown) => {
      prefix.options.log('error', 'cannot record where this start began', { why: String(error) })
    })
  const { leaseMs, handover } = config.backup ?? {}
  if ((leaseMs !== undefined || handover) && hasPeers(actors))
    prefix.options.log('warn', 'backup.leaseMs and backup.handover apply only to a single process', {})
  return { writer, isDisconnected: () => isDisconnected }
}

function hasPeers({ present, running }: StartedActors): boolean {
  return present.nodes().some(({ id, hasLeft }) => id !== running.node && !hasLeft)
}

/** By data group: the last slot that this node or a connected peer has applied. */
async function lastSlots({ running, present }: StartedActors): Promise<Record<string, number>> {
  const reachable = new Set([
    running.node,
    ...running.links().flatMap(link => (link.reachable ? [link.peer] : [])),
  ])
  const slots: Record<string, number> = {}
  const requests = dataGroups(present.now).flatMap(({ group, members }) =>
    members
      .filter(member => reachable.has(member))
      .map(async member => {
        const timeoutMs = member === running.node ? localStatusTimeoutMs : statusTimeoutMs
        const response = await running.ask(replicaAddress(member, group), { type: 'group.status' }, timeoutMs)
        if (response.outcome === 'answered')
          slots[group] = Math.max(slots[group] ?? 0, (response.result as GroupStatus).applied)
      }),
  )
  await Promise.all(requests)
  return slots
}
