/** [ER9] Continues the erasures whose process has stopped renewing their marker. */
import type { Operation } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { Erasure, type ErasurePorts } from './erase.ts'
import { ErasureMarker, Superseded } from './marker.ts'

/** Each occupies a slot of the timer scheduler. Further markers stay due. */
const maxActive = 8

export class ErasureResumer {
  readonly #ports: ErasurePorts
  #active = 0

  constructor(ports: ErasurePorts) {
    this.#ports = ports
  }

  /** Handles the timer of a marker. After an error, it fires again. */
  async onTimer(row: string): Promise<undefined> {
    if (this.#active >= maxActive) return
    this.#active += 1
    try {
      await this.#resume(`${actorIn(row)?.key}/`)
    } catch (error) {
      if (!(error instanceof Superseded)) throw error
    } finally {
      this.#active -= 1
    }
  }

  async #resume(prefix: string): Promise<void> {
    const { call, log, clusterId } = this.#ports
    const marker = new ErasureMarker(this.#ports, prefix)
    let isFromBackup = false
    const takeOver = (): Operation[] => {
      const { state } = marker
      isFromBackup = false
      if (state === undefined || !marker.isDue || clusterId() === undefined) return []
      // [ER12]
      isFromBackup = state.phase === 'cancelling' && state.clusterId !== clusterId()
      return isFromBackup || !marker.isPending
        ? marker.delete()
        : marker.put({ resumptions: state.resumptions + 1 })
    }
    // [BA15] An erasure that has emptied the tenant is not resumed, but may have been interrupted before this step.
    await this.#ports.eraseDependents(prefix.slice(0, -1))
    await call(caller => marker.update(caller, takeOver))
    if (isFromBackup) {
      log(
        'warn',
        `the erasure of ${prefix} is not resumed, because it had deleted nothing in the restored backup`,
      )
    }
    if (!marker.isHeld || !marker.isPending) return
    log('warn', `resuming the interrupted erasure of ${prefix}`)
    await new Erasure(this.#ports, prefix, marker, marker.state?.cancelSagas === true).resume()
  }
}
