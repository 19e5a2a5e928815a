/** Compares the data folder of a starting node with the head of its backup prefix (../backup/head/SPEC.md). */
import { setTimeout as sleep } from 'node:timers/promises'
import { monotonicMs } from '@synod/runtime/host'
import type { LocalData } from '../backup/head/claim.ts'
import { isNewRequest } from '../backup/head/decision.ts'
import {
  hashOf,
  readFolderRecord,
  resetFolderRecord,
  saveFolderRecord,
} from '../backup/head/folder-record.ts'
import { BackupPrefix } from '../backup/head/prefix.ts'
import { requestHashes } from '../backup/head/restore-plan.ts'
import { hasStore, type Restore } from '../backup/restore.ts'
import { isBucket } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import type { RestoredTimeline } from '../config/history.ts'
import { readLayout } from '../config/stored-layout.ts'
import { Failure } from '../process/failure.ts'
import type { Log } from './logging/log.ts'

/** A node that needs no restore starts after this time even if the bucket has not responded. The check then continues. */
const checkTimeoutMs = 5_000
const staleCheckTimeoutMs = 45_000
const staleCheckRetryMs = 2_000

/** A timeline that began as a drill stays one for the prefix that was configured then. */
export function isDrill(
  { backup }: NodeConfig,
  timeline: Pick<RestoredTimeline, 'takeover'> | undefined,
): boolean {
  return (
    timeline?.takeover?.isDrill === true &&
    backup !== undefined &&
    timeline.takeover.prefix === hashOf(backup.folder)
  )
}

/** Undefined unless the node has scheduled backups in a bucket. */
export function openPrefix(config: NodeConfig, log: Log): BackupPrefix | undefined {
  const { backup, cluster, data, secret, acceptedSecret } = config
  if (backup === undefined || !isBucket(backup.folder)) return undefined
  if (!hasStore(data)) resetFolderRecord(data, backup.folder)
  return new BackupPrefix({
    settings: backup,
    cluster,
    secrets: config.isSecretRandom ? [] : [secret, ...(acceptedSecret ? [acceptedSecret] : [])],
    log,
    record: readFolderRecord(data, backup.folder),
    save: record => saveFolderRecord(data, backup.folder, record),
  })
}

/** Returns a function that tells what a timeline may replace in this prefix, and which requests its points fulfil. */
export function intentReader(
  prefix: BackupPrefix,
  restore: Restore | undefined,
): (timeline: Pick<RestoredTimeline, 'takeover'> | undefined) => Pick<LocalData, 'takeover' | 'requests'> {
  const hash = hashOf(prefix.url)
  const configured = requestHashes(restore, prefix.url)
  return timeline => {
    const takeover = timeline?.takeover ?? prefix.options.record.takeover
    // A request that is configured when a prefix gets its first point is older than that point, so it must never replace it.
    const earlier = prefix.claim.head.point === undefined ? configured : []
    return {
      takeover: takeover?.prefix === hash ? takeover : undefined,
      requests: [...(takeover?.requests ?? []), ...earlier],
    }
  }
}

/**
 * For a node that has data, or starts empty. Resolves to `stale` if it is a single process whose folder is not current. Throws
 * `Failure` if it would be a side timeline, and its settings forbid that (HD23).
 */
export async function checkFolder(
  prefix: BackupPrefix,
  config: NodeConfig,
  restore: Restore | undefined,
  awaitsContact: boolean,
): Promise<'stale' | 'usable'> {
  const { data, node, members, later = [] } = config
  const isNew = !hasStore(data)
  const layout = isNew ? undefined : readLayout(data)
  const nodes = layout?.present
    ? Object.values(layout.present.groups).flatMap(group => group.members)
    : [...members, ...later].map(({ id }) => id)
  const hasPeers = nodes.some(id => id !== node) || (isNew && awaitsContact)
  // Such a member learns its timeline from its peers.
  if (layout?.id === undefined && (hasPeers || !isNew)) return 'usable'
  const intentOf = intentReader(prefix, restore)
  prefix.data = (): LocalData => ({
    ...intentOf(layout?.timeline),
    isEmpty: false,
    timeline: layout?.id,
    hasPeers,
    mayClaim: !hasPeers,
    isLeader: !hasPeers,
  })
  const { claim } = prefix
  await Promise.race([prefix.step(), sleep(checkTimeoutMs, undefined, { ref: false })])
  if (hasPeers) return 'usable'
  if (restore !== undefined && claim.record.isStale) await awaitHead(prefix)
  await prefix.waitForWriter(() => claim.role === 'current')
  if (claim.state === 'stale') return 'stale'
  if (claim.state === 'side' && prefix.isExclusive) {
    const remedy = `Set restore to ${prefix.url} to continue with its data, or use another backup.folder`
    throw new Failure(
      isNew
        ? `${prefix.url} already has data, so the writes of an empty start would be lost at the next one; nothing was changed. ${remedy}`
        : `${data} was not opened, because ${prefix.sideMessage()}`,
    )
  }
  const fulfilled = [...claim.head.requests, ...intentOf(layout?.timeline).requests]
  if (
    claim.state === 'hold' &&
    !restore?.isRepeated &&
    isNewRequest(requestHashes(restore, prefix.url), fulfilled)
  ) {
    const message =
      'the restore options are ignored, because the data folder has data. ' +
      'If they stay in the configuration, they replace the current data at the next start with an empty folder'
    prefix.options.log('warn', message, {})
  }
  return 'usable'
}

/**
 * Stale data does not serve, and only a start can replace it. If the bucket responded a little too late at each start, the
 * process would exit and restart without end.
 */
async function awaitHead(prefix: BackupPrefix): Promise<void> {
  const untilMs = monotonicMs() + staleCheckTimeoutMs
  const timeout = sleep(staleCheckTimeoutMs, undefined, { ref: false })
  while (prefix.claim.state === 'unknown' && !prefix.isClosed && monotonicMs() < untilMs) {
    await Promise.race([prefix.step(), timeout])
    if (prefix.claim.state === 'unknown') await sleep(staleCheckRetryMs)
  }
}
