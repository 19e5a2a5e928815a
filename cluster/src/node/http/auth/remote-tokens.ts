/** Named tokens for the dashboard and the launcher, which fetch the table from the nodes when a token is used. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { TokenTable } from '@synod/actors'
import { TokenVerifier } from './token-verifier.ts'

/** The response to `GET /admin/token-table`. */
export interface NodeTokens {
  readonly clusterId: string | undefined
  readonly isConfirmed: boolean
  readonly table: TokenTable
}

const maxAgeMs = 150
/** After this time, one confirmed response is enough. */
const graceMs = 250
const timeoutMs = 3_000

export class RemoteTokens extends TokenVerifier {
  readonly #urls: () => readonly string[]
  readonly #adminToken: () => string
  #clusterId: string | undefined
  #fetchedMs = Number.NEGATIVE_INFINITY
  #pending: Promise<void> | undefined

  constructor(urls: () => readonly string[], adminToken: () => string) {
    super()
    this.#urls = urls
    this.#adminToken = adminToken
  }

  override refresh(): Promise<void> | undefined {
    if (performance.now() - this.#fetchedMs < maxAgeMs) return undefined
    this.#pending ??= this.#fetchAll().finally(() => {
      this.#fetchedMs = performance.now()
      this.#pending = undefined
    })
    return this.#pending
  }

  async #fetchAll(): Promise<void> {
    let isConfirmed = false
    const confirmed = Promise.withResolvers<void>()
    const requests = this.#urls().map(async url => {
      const response = await fetch(`${url}/admin/token-table`, {
        headers: { Authorization: `Bearer ${this.#adminToken()}` },
        signal: AbortSignal.timeout(timeoutMs),
      })
      const copy = (await response.json()) as NodeTokens
      if (!response.ok) return
      this.#adopt(copy)
      isConfirmed ||= copy.isConfirmed
      if (isConfirmed) confirmed.resolve()
    })
    // Some nodes may be down. If all are, `verify` reports it to the caller.
    await Promise.race([Promise.allSettled(requests), Promise.all([confirmed.promise, sleep(graceMs)])])
    this.isConfirmed = isConfirmed
  }

  #adopt({ clusterId, isConfirmed, table }: NodeTokens): void {
    // A restored cluster has a new ID, and starts with an empty table.
    const isReplaced = isConfirmed && clusterId !== undefined && clusterId !== (this.#clusterId ?? clusterId)
    if (!isReplaced && table.version <= this.table.version) return
    this.#clusterId = clusterId ?? this.#clusterId
    this.replace(table)
  }
}
