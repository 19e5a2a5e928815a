/** Detects a full disk, which may have no room even for the log that would report it. */
import { existsSync, readdirSync, statfsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { makeRoomForStart } from '@synod/runtime/ballast'
import { codeOf, Failure } from '../process/failure.ts'

/** Less free space than this is not enough for a start. A write that fails for lack of space frees some again. */
const minBytes = 1024 * 1024

/** The error of a start on a full disk, or undefined if there is room. */
export function noSpaceOn(data: string): Failure | undefined {
  const { bavail, bsize } = statfsSync(data)
  return bavail * bsize < minBytes ? noSpace(data) : undefined
}

/** [ST60] The launcher writes its files before any node starts. */
export function makeRoomForLauncher(data: string): void {
  if (!existsSync(data) || !statSync(data).isDirectory() || noSpaceOn(data) === undefined) return
  const folders = readdirSync(data).map(name => join(data, name))
  for (const folder of folders) if (existsSync(join(folder, 'node.db'))) makeRoomForStart(folder)
}

/** Turns the error of a start into one that the user can act on. */
export function explainDisk(error: unknown, data: string): unknown {
  return codeOf(error) === 'ENOSPC' ? noSpace(data) : error
}

function noSpace(data: string): Failure {
  return new Failure(
    `no space left on the file system of ${data}: free some space, or choose another folder with --data`,
  )
}
