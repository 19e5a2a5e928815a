/** [ER9] Continues the erasures whose process has stopped renewing their marker. */
import type { Operation } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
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
    const { call, log, clusterId, feeds } = this.#ports
    const marker = new ErasureMarker(this.#ports, prefix)
    let isFromBackup = false
    const takeOver = (version: number, caller: Caller): Operation[] | Promise<Operation[]> => {
      const { state } = marker
      isFromBackup = false
      if (state === undefined || !marker.isDue || clusterId() === undefined) return []
      // [ER12] An erasure that had deleted no rows may have been blocked after the backup.
      isFromBackup = state.phase === 'cancelling' && state.clusterId !== clusterId()
      if (isFromBackup) return marker.delete()
      return marker.isPending ? marker.put({ resumptions: state.resumptions + 1 }) : end(version, caller)
    }
    // [CF10] Marks that are newer than the marker belong to a reopened tenant, which may always have some.
    const end = async (version: number, caller: Caller): Promise<Operation[]> => {
      if (await feeds.undelivered(prefix, caller, version))
        return marker.put({ phase: 'delivering', resumptions: (marker.state?.resumptions ?? 0) + 1 })
      await feeds.deleteFailedJobs(prefix, caller)
      return marker.delete()
    }
    await call(caller => marker.read(caller))
    // An erasure that has emptied the tenant is not resumed, but may have been interrupted before this step.
    if (marker.state?.phase !== 'delivering') await this.#ports.eraseDependents(prefix.slice(0, -1))
    await call(caller => marker.update(caller, version => takeOver(version, caller)))
    if (isFromBackup) {
      log(
        'warn',
        `the erasure of ${prefix} is not resumed, because it had deleted nothing in the restored backup`,
      )
    }
    if (!marker.isHeld || !marker.isPending) return
    log('warn', `resuming the interrupted erasure of ${prefix}`)
    await new Erasure(this.#ports, prefix, marker, marker.state?.cancelSagas === true).resume()
    await call(caller => marker.update(caller, version => (marker.isPending ? [] : end(version, caller))))
  }
}
