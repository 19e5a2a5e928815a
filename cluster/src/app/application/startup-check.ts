/** Runs the comparison of a process's definitions with the stored data (AP82, VD10). */
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import type { Warn } from '../../config/warnings.ts'
import { messageOf } from '../model/sagas/errors.ts'
import { environment } from './releasable-timers.ts'

const retryMs = 500

/** Retries until the cluster is available. Any other failure becomes a warning. */
export async function runStartupCheck(
  check: () => Promise<void>,
  warn: Warn,
  hasEnded: () => boolean,
): Promise<void> {
  while (!hasEnded()) {
    try {
      return await check()
    } catch (error) {
      if (hasEnded()) return
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) {
        return warn('SYNOD_INITIAL_STATE_UNCHECKED', `cannot check the initial states: ${messageOf(error)}`)
      }
      await environment.sleep(retryMs)
    }
  }
}
