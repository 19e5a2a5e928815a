/** How a stop of a local cluster treats the nodes that store their last writes in a bucket (BU88). */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '@synod/runtime/errors'
import { emptyRecord, type FolderRecord, latestFolderRecord } from '../backup/head/folder-record.ts'

/** A node ends the wait itself when its upload stalls, so this only limits a node that hangs. */
const maxUploadMs = 600_000

/** An unreadable record becomes a warning, because it must not prevent the stop. */
function readRecord(folder: string): FolderRecord | undefined {
  try {
    return latestFolderRecord(folder)
  } catch (error) {
    return { ...emptyRecord, shutdownReport: errorMessage(error) }
  }
}

function recordsIn(data: string): (readonly [node: string, record: FolderRecord])[] {
  return (existsSync(data) ? readdirSync(data) : []).flatMap(node => {
    const record = /^n\d+$/.test(node) ? readRecord(join(data, node)) : undefined
    return record === undefined ? [] : [[node, record] as const]
  })
}

/** The time that a stop must allow in addition to its usual timeout. */
export function uploadAllowanceMs(data: string): number {
  return recordsIn(data).length > 0 ? maxUploadMs : 0
}

/** What the stopped nodes have logged about writes that are not in the bucket. */
export function shutdownWarnings(data: string): string[] {
  return recordsIn(data).flatMap(([node, { shutdownReport }]) =>
    shutdownReport ? `warning: ${node}: ${shutdownReport}` : [],
  )
}
