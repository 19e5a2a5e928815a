/** The output files of the launcher's processes. The last message of a crashed process is there. */
import { mkdirSync, openSync, renameSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { maxLogBytes } from '../node/logging/log-output.ts'

/**
 * For `stdio`. Appends to the file; a large file is first renamed to `<file>.1`. If the file cannot be opened (a full
 * disk, a deleted folder), output is ignored, because a process can serve without it.
 */
export function openOutput(file: string): number | 'ignore' {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0
    if (size > maxLogBytes) renameSync(file, `${file}.1`)
    return openSync(file, 'a', 0o600)
  } catch {
    return 'ignore'
  }
}
