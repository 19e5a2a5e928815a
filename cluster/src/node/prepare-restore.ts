/** Loads the backup that a node without current data restores. A node that can have no peers also installs it. */
import { withChangeListener } from '@synod/actors'
import { monotonicMs } from '@synod/runtime/host'
import { Budget, errorMessage, nodeId } from '@synod/runtime/protocol'
import { DeltaBuilder, type DeltaFactory } from '../backup/delta.ts'
import { readBackup } from '../backup/file.ts'
import { type Download, downloadAndClaim, type Load } from '../backup/head/early-download.ts'
import type { BackupPrefix } from '../backup/head/prefix.ts'
import { checkRequest, planRestore, planWithoutHead, requestHashes } from '../backup/head/restore-plan.ts'
import {
  type Restore,
  requireKeyspaces,
  restoreNode,
  type StagedBackup,
  stageBackup,
} from '../backup/restore.ts'
import { logRestore, type RestoreReport, restoreReport } from '../backup/restore-report.ts'
import type { Scratch } from '../backup/scratch.ts'
import { securityWarnings, withoutRevoked } from '../backup/security.ts'
import { newTimeline } from '../backup/timeline.ts'
import { recipientsOf } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Takeover } from '../config/history.ts'
import { mapOf } from '../config/shard-map.ts'
import { deleteLayout } from '../config/stored-layout.ts'
import { codeOf, Failure } from '../process/failure.ts'
import { ActivityLog } from './capacity/activity-log.ts'
import type { Log } from './logging/log.ts'

/** A backup that is restored unless the cluster exists, or the reason why it cannot be. */
export interface PendingRestore {
  readonly staged?: StagedBackup
  readonly report?: RestoreReport
  readonly problem?: string
  /** [BU140] Why a node without a restore must not found a cluster. Like `problem`, it also makes its empty peers wait. */
  readonly refusal?: string
  readonly takeover?: Takeover | undefined
  readonly pausesRuns?: boolean
  readonly delta?: DeltaFactory | undefined
}

type StagedRestore = PendingRestore & { readonly staged: StagedBackup; readonly report: RestoreReport }

export interface RestoreRequest {
  readonly restore: Restore
  readonly prefix: BackupPrefix | undefined
  /** Deletes the outdated data that the backup replaces. It is called only when the backup is ready to be installed. */
  readonly discardFolder?: () => void
}

interface RestoreOptions extends RestoreRequest {
  readonly config: NodeConfig
  readonly log: Log
  readonly awaitsContact: boolean
  readonly scratch: Scratch
}

export async function prepareRestore(options: RestoreOptions): Promise<PendingRestore | undefined> {
  const { config, log, awaitsContact, scratch, prefix, discardFolder } = options
  const { cluster, data, node, members, later = [] } = config
  const isAlone = members.length + later.length === 1
  // The first member of a cluster that has grown is configured like a single process. The plan reports a failed read.
  if (awaitsContact) await Promise.allSettled([prefix?.claim.read()])
  const mayHavePeers = !isAlone || (awaitsContact && prefix?.claim.head.isReplicated === true)
  const hasPeers = mayHavePeers && discardFolder === undefined
  let prepared: StagedRestore | undefined
  try {
    prepared = await stage(options, hasPeers)
    if (prepared === undefined && discardFolder !== undefined)
      throw new Failure(`${prefix?.url} no longer has a backup; nothing was changed: start again`)
    if (prepared === undefined) return undefined
    if (prefix !== undefined && !hasPeers) await confirmClaim(prefix)
  } catch (cause) {
    const error = scratch.explain(cause)
    if (!hasPeers || !(error instanceof Failure || codeOf(error) !== undefined)) throw error
    const problem = (error as Error).message
    log('warn', 'the backup cannot be restored, so this node can only get its data from other nodes', {
      problem,
    })
    return { problem }
  }
  const { staged, takeover, pausesRuns, delta, report } = prepared
  discardFolder?.()
  // It describes a store that is gone.
  deleteLayout(data)
  if (!isAlone || awaitsContact) return prepared
  const timeline = newTimeline(staged.begin, Date.now(), takeover, pausesRuns)
  logRestore(log, report, timeline.name)
  for (const warning of securityWarnings(staged.begin, config, staged.enabledTokens)) log('warn', warning, {})
  restoreNode(staged, { cluster, data, node: nodeId(node), map: mapOf(config), timeline })
  return { delta }
}

/** Undefined if the cluster starts empty. */
async function stage(options: RestoreOptions, hasPeers: boolean): Promise<StagedRestore | undefined> {
  const { config, log, restore, scratch } = options
  const map = mapOf(config)
  const lines = new ActivityLog(log)
  const work = new Budget({
    nowMs: monotonicMs,
    onProgress: activity => lines.observe(activity),
    onEnd: (activity, failure) => lines.onEnd(activity, failure),
  }).of(config.node)
  let builder = new DeltaBuilder()
  const load: Load = ({ path, atMs, timeline }, follow) => {
    log('info', 'reading the backup', { path })
    scratch.close()
    builder = new DeltaBuilder()
    return readBackup(path, atMs, timeline, {
      identity: restore.identity,
      scratch,
      indexesOf(group, machine) {
        if (!map.groups[group]?.members.includes(nodeId(config.node))) return undefined
        const listener = restore.changes?.(group)
        return (listener ? withChangeListener(machine, listener) : machine).indexes
      },
      onProgress: progress => work.progress('restore', progress),
      onBegin: begin => requireKeyspaces(begin, map),
      onFrame: builder.add,
      follow,
    })
  }
  try {
    const { plan, backup } = await download(options, hasPeers, load)
    const { source, isCurrentPoint, takeover } = plan
    if (source === undefined) return undefined
    const copies = backup ?? (await load(source))
    for (const warning of copies.warnings) log('warn', warning, {})
    const report = await restoreReport(copies, { ...restore, atMs: source.atMs }, plan.head)
    const begin = takeover?.isSeamless && plan.head && withoutRevoked(copies.begin, plan.head)
    const states = { ...copies, begin: begin ?? copies.begin }
    const staged = await stageBackup(states, scratch, map, restore.carried, begin !== undefined)
    work.release('restore')
    const recipients = recipientsOf(config.backup?.encryption)
    const delta = isCurrentPoint ? builder.finish(source.path, staged, map, recipients) : undefined
    // [HD32] A cluster that restores its own latest point is no copy, even with `alwaysRestore`.
    const isStaging = restore.isRepeated === true && requestHashes(restore, config.backup?.folder).length > 0
    return { staged, report, takeover, delta, pausesRuns: restore.isDrill === true || isStaging }
  } catch (error) {
    work.release('restore', errorMessage(scratch.explain(error)))
    throw error
  }
}

/** Members claim nothing before they run, so they have no reason to download early. */
async function download(
  { config, restore, prefix }: RestoreOptions,
  hasPeers: boolean,
  load: Load,
): Promise<Download> {
  if (prefix === undefined) return { plan: planWithoutHead(restore, config.backup?.folder) }
  if (!hasPeers) return downloadAndClaim(prefix, restore, load)
  await checkRequest(prefix, restore, hasPeers)
  return { plan: await planRestore(prefix, { restore, hasPeers }) }
}

/** The folder is unchanged if this throws, so the next start restores the newer data. */
async function confirmClaim(prefix: BackupPrefix): Promise<void> {
  const { claim } = prefix
  if (claim.ageMs >= claim.renewalMs) await prefix.step()
  if (claim.state !== 'stale' && claim.state !== 'wait') return
  throw new Failure(
    `another process has claimed ${prefix.url} during the restore; nothing was changed: start again`,
  )
}
