/** The client library for workloads: a few sockets for any number of users, and errors as outcomes. */
import {
  type Client,
  connect,
  DefiniteError,
  IndefiniteError,
  Refused,
  Unavailable,
} from '@synod/cluster/client'
import type { TargetNode, WorkloadStep } from './workload.ts'

export const keyspace = 'kv'
const clientsPerNode = 2

export class KvClients {
  readonly #clients: readonly Client[]

  constructor(nodes: readonly TargetNode[], users: number, deadlineMs?: number) {
    const urls = nodes.map(({ url }) => url)
    const count = Math.min(users, nodes.length * clientsPerNode)
    this.#clients = Array.from({ length: count }, (_, at) =>
      connect(urls, {
        startAt: at,
        token: nodes[0]?.token ?? '',
        ...(deadlineMs !== undefined && { deadlineMs }),
      }),
    )
  }

  of(user: number): Client {
    const client = this.#clients[user % this.#clients.length]
    if (client === undefined) throw new Error('there must be at least one user')
    return client
  }

  close(): void {
    for (const client of this.#clients) client.close()
  }
}

/** Throws errors that the client library does not declare, because they are bugs, not outcomes. */
export function failedStep(error: unknown): WorkloadStep {
  if (error instanceof Refused) return { outcome: 'refused', reason: error.reason }
  if (error instanceof Unavailable) return { outcome: 'unavailable', reason: 'unavailable' }
  if (error instanceof DefiniteError) return { outcome: 'refused', reason: error.message }
  if (error instanceof IndefiniteError) return { outcome: 'unknown', reason: 'unknown' }
  throw error
}

/** The outcome of a step in a history. Only a definite error is a `fail`. */
export function historyOutcome(step: WorkloadStep): 'ok' | 'fail' | 'unknown' {
  if (step.outcome === 'ok') return 'ok'
  return step.outcome === 'unknown' ? 'unknown' : 'fail'
}

/**
 * A name for keys that no other run uses, even one that begins in the same moment. So no late write of another run can
 * reach them.
 */
export function runName(): string {
  return `${Date.now().toString(36)}${process.pid.toString(36)}`
}

export function below(limit: number): number {
  return Math.floor(Math.random() * limit)
}
