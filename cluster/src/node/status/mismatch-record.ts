/** Stores the result of a consistency check that found different replicas (cli/src/verify/README.md). */
import { nanoid } from 'nanoid'
import { readLayout, storeFacts } from '../../config/stored-layout.ts'
import type { Log } from '../logging/log.ts'
import { gauge, type Metric } from '../metrics/metric.ts'
import type { Mismatch } from './node-status.ts'

const maxDetailLength = 2_000

export class MismatchRecord {
  readonly #folder: string
  readonly #log: Log
  #current: Mismatch | undefined

  constructor(folder: string, log: Log) {
    this.#folder = folder
    this.#log = log
    this.#current = readLayout(folder)?.mismatch
  }

  get current(): Mismatch | undefined {
    return this.#current
  }

  /** If the write throws, the node still reports the mismatch until it restarts. */
  set(report: string): void {
    const detail = report.slice(0, maxDetailLength)
    if (this.#current === undefined)
      this.#log('error', 'replicas differ; see synod status before you delete or replace any', { detail })
    this.#current = { id: nanoid(), detail, sinceMs: this.#current?.sinceMs ?? Date.now() }
    storeFacts(this.#folder, { mismatch: this.#current })
  }

  /** Returns false if a later report has replaced `id`. */
  clear(id: string): boolean {
    if (this.#current?.id !== id) return this.#current === undefined
    storeFacts(this.#folder, {}, ['mismatch'])
    this.#current = undefined
    this.#log('info', 'the replicas are equal again', {})
    return true
  }

  metric(): Metric {
    return gauge(
      'synod_replica_mismatch',
      '1 from a check that found different replicas until one finds them equal',
      Number(this.#current !== undefined),
    )
  }
}
