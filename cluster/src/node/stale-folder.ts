/** [HD27] Lets a single process replace a data folder that its backup prefix shows to be outdated, without losing its writes. */
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { rangesIn } from '../backup/catalog.ts'
import { writeBackup } from '../backup/file.ts'
import { emptyRecord, resetFolderRecord, saveFolderRecord } from '../backup/head/folder-record.ts'
import { BackupPrefix } from '../backup/head/prefix.ts'
import { isNewRestore } from '../backup/head/restore-plan.ts'
import { fullBackupHeaders, rootOf, rootsOf } from '../backup/head/shared-prefix.ts'
import type { Restore } from '../backup/restore.ts'
import { salvaged } from '../backup/salvage/salvage.ts'
import { displacedFolder } from '../backup/segments.ts'
import { within } from '../backup/storage/storage.ts'
import type { NodeConfig } from '../config/config.ts'
import { readLayout } from '../config/stored-layout.ts'
import { syncFolder } from '../process/durable-file.ts'
import { Failure } from '../process/failure.ts'
import type { RestoreRequest } from './prepare-restore.ts'

/** The recordings go too, because they can hold values that the current timeline has erased. */
const dataFiles =
  /^(node\.db-(wal|shm)|node\.commit|state|tokens\.json|(detail|requests|kept|values|tape)\.rec)$/

/** Closes the prefix, and returns a request with a new one. Throws `Failure`, and changes no data, if the folder must stay. */
export async function replaceStaleFolder(
  stale: BackupPrefix,
  config: NodeConfig,
  given: Restore | undefined,
): Promise<RestoreRequest> {
  const { data } = config
  const { options, claim, url } = stale
  const layout = readLayout(data)
  const rejection = (remedy = ''): Failure =>
    new Failure(`${data} was not opened, because ${stale.staleMessage()}${remedy}`)
  if (given === undefined || claim.head.isReplicated || !(await hasBackupsOf(stale, config)))
    throw rejection()
  // The folder is not empty, so it neither repeats a request, nor fulfils one that it has ignored so far.
  const restore = { ...given, isRepeated: false }
  const known = [...claim.head.requests, ...(layout?.timeline?.takeover?.requests ?? [])]
  if (isNewRestore(stale, restore, known))
    throw rejection(
      '. The restore options select other data than the current, and take effect only on an empty folder',
    )
  if (!(await storeMissingWrites(stale, config))) throw rejection()
  const undo = stale.promoteCommand(layout?.id)
  stale.close()
  // Until the old data is gone, its record must keep saying that it is stale.
  let isDiscarded = false
  const prefix = new BackupPrefix({
    ...options,
    hasYielded: claim.hasYielded,
    record: { ...emptyRecord, formerWriters: claim.record.formerWriters },
    save: record => isDiscarded && saveFolderRecord(data, url, record),
  })
  const discardFolder = (): void => {
    const message =
      `the data in ${data} is not current, so the current data in ${url} replaces it. ` +
      `If a recovery to an earlier time has left out writes that you need, return to them with: ${undo}`
    options.log('warn', message, {})
    // Without the store, the folder counts as empty, so a crash after this line is harmless.
    rmSync(join(data, 'node.db'))
    syncFolder(data)
    for (const name of readdirSync(data))
      if (dataFiles.test(name)) rmSync(join(data, name), { recursive: true })
    resetFolderRecord(data, url)
    isDiscarded = true
    saveFolderRecord(data, url, prefix.claim.record)
  }
  return { restore, prefix, discardFolder }
}

/** A prefix that was emptied may now belong to another application, or to an accidental empty start. */
async function hasBackupsOf({ storage, url }: BackupPrefix, { cluster, data }: NodeConfig): Promise<boolean> {
  const { id, timeline } = readLayout(data) ?? {}
  const root = rootOf({ cluster, madeMs: 0, timeline, map: { id } })
  return root !== undefined && rootsOf(await fullBackupHeaders(storage, url, cluster)).includes(root)
}

/** Resolves to whether the bucket has every write of the folder. It is false if an operator must decide about those that it lacks. */
async function storeMissingWrites(prefix: BackupPrefix, { data, backup }: NodeConfig): Promise<boolean> {
  const { claim, url, options } = prefix
  const { inBucket, wasDisplaced = false } = claim.record
  const { id, registers } = readLayout(data) ?? {}
  // Since the record was made, retention may have deleted the point, or the prefix may have been refilled from an older copy.
  const isStillThere =
    inBucket !== undefined &&
    (await rangesIn(url)).some(({ timelineId, toMs }) => timelineId === id && toMs >= inBucket.atMs)
  const folder = salvaged(data)
  try {
    // Quorum keyspaces and damaged files have no position that could be compared.
    const hasPosition = folder.damage === undefined && registers === undefined
    const isCovered = Object.entries(folder.lastSlots).every(
      ([group, slot]) => slot <= (inBucket?.slots[group] ?? 0),
    )
    if (isStillThere && hasPosition && isCovered) return true
    // On a persistent disk, writes that were never reported as displaced may be the ones that the operator wants to keep.
    if (!(prefix.isExclusive || wasDisplaced || isCovered)) return false
    // A start that keeps failing replaces this object, instead of adding one each time.
    const name = `${id}-${folder.lastMs}.synod${backup?.encryption ? '.age' : ''}`
    const file = within(displacedFolder(url), name)
    await writeBackup(file, folder.pieces, { encryption: backup?.encryption })
    const message = `the current timeline of ${url} may lack the last writes of ${data}; that folder is stored in ${file}`
    options.log('error', message, {})
    return true
  } finally {
    folder.close()
  }
}
