/**
 * The pause of all runs in a copy of production (cluster/src/backup/head/SPEC.md, HD32 and HD33). The timeline names the pause, so
 * every member knows of it before it can read a run. A replicated row records its end.
 */
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { keyspace } from '../../data/model/actors/keys.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Store } from '../../data/store/store.ts'
import { messageOf } from '../journal/errors.ts'

export interface RunPausePorts {
  readonly store: Store
  readonly log: Log
  /** On a member, the pause of its timeline, which may have ended. In a client, the one that its member reports. */
  readonly runPause: (() => string | undefined) | undefined
}

/** Its value is the ID of the last pause that has ended. */
const row = { keyspace, key: '/~resumed-runs' }
const refreshMs = 1_000
const notice =
  'all runs are paused, because this cluster is a drill or a staging copy; ' +
  'once it cannot reach the services of production, resume them with synod saga resume-all, or app.sagas.resumeAll()'

export class RunPause {
  readonly #ports: RunPausePorts
  #endedId: string | undefined
  #refreshAtMs = Number.NEGATIVE_INFINITY
  #hasWarned = false

  constructor(ports: RunPausePorts) {
    this.#ports = ports
  }

  /** Undefined unless the runs are paused. */
  get id(): string | undefined {
    const id = this.#ports.runPause?.()
    return id === this.#endedId ? undefined : id
  }

  get isActive(): boolean {
    return this.id !== undefined
  }

  /** On a member. Call it at least once a second. It never rejects. */
  async refresh(): Promise<void> {
    const { store, log } = this.#ports
    const { id } = this
    if (id === undefined || store.environment.nowMs() < this.#refreshAtMs) return
    this.#refreshAtMs = store.environment.nowMs() + refreshMs
    try {
      const [found] = await store.readRows([row], { dueAt: this.#refreshAtMs + refreshMs })
      if (found?.value === id) this.#endedId = id
      if (this.isActive && !this.#hasWarned) log('warn', notice)
      this.#hasWarned = true
    } catch (error) {
      log('debug', `the pause of the runs will be examined again: ${messageOf(error)}`)
    }
  }

  /** Resolves to whether the runs were paused. */
  async end(caller: Caller): Promise<boolean> {
    const { id } = this
    if (id === undefined) return false
    await this.#ports.store.commit([{ op: 'put', ...row, value: id }], caller)
    this.#endedId = id
    return true
  }
}
