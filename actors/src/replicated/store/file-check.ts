/** Checks a store's file against its digest in steps, before rows are copied from the live store (RP33). */
import type { StateSnapshot } from '@synod/runtime/protocol'
import type { StoreData } from './data.ts'
import { verifyStepBytes } from './snapshot.ts'

export interface FileCheck {
  snapshot?: StateSnapshot | undefined
  hasPassed?: boolean
}

/** True once the file has matched. Throws `StateCorrupt`, after which the replica is rebuilt. */
export function checkFileStep(check: FileCheck, store: StoreData | undefined): boolean {
  if (check.hasPassed || store?.file === undefined) return true
  if (check.snapshot === undefined || check.snapshot.isClosed) check.snapshot = store.file.snapshot()
  check.hasPassed = check.snapshot.verify(verifyStepBytes)
  if (check.hasPassed) releaseFileCheck(check)
  return check.hasPassed
}

export function releaseFileCheck(check: FileCheck): void {
  check.snapshot?.release()
  check.snapshot = undefined
}
