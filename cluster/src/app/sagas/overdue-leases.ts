/**
 * [SG54] Steps that continue in the same turn of the event loop can block it for longer than a lease, although each is short. The
 * worker then receives no responses, and so cannot commit. Between two steps, it asks a member to renew its leases instead.
 */
import type { Log } from '../../node/logging/log.ts'
import type { Renewal } from '../groups/remote/client-protocol.ts'
import type { Environment } from '../model/environment.ts'
import type { JournalClient } from './journal-client.ts'
import type { JournalStore, SagaName } from './journal-store.ts'

export interface OverdueLeasePorts {
  readonly environment: Pick<Environment, 'nowMs'>
  readonly log: Log
  readonly leaseMs: number
  workers(): Iterable<{ readonly name: SagaName; readonly client: JournalClient }>
  /** Sends them before it returns. Returns false if the cluster version does not allow that. */
  send(renewals: readonly Renewal[]): boolean
}

const warnEveryMs = 60_000

export class OverdueLeases {
  readonly #ports: OverdueLeasePorts
  #checkedMs = Number.NEGATIVE_INFINITY
  #sentMs = Number.NEGATIVE_INFINITY
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(ports: OverdueLeasePorts) {
    this.#ports = ports
  }

  readonly afterCall = (): void => {
    const { environment, leaseMs, workers, send } = this.#ports
    const nowMs = environment.nowMs()
    // An ordinary renewal has this long to commit.
    const slackMs = leaseMs / 20
    if (nowMs < this.#checkedMs + slackMs) return
    this.#checkedMs = nowMs
    const renewals: Renewal[] = []
    for (const { name, client } of workers()) {
      const { id, attempt } = client.journal
      const { owner } = client
      if (nowMs < client.renewalDueMs + slackMs || !client.holds({ owner, attempt })) continue
      renewals.push({ ...name, id, owner, attempt })
      if (nowMs >= Math.max(client.leaseEndsMs, this.#sentMs + leaseMs)) this.#warn(name, nowMs)
    }
    if (renewals.length > 0 && send(renewals)) this.#sentMs = nowMs
  }

  #warn({ type, key }: SagaName, nowMs: number): void {
    if (nowMs < this.#warnedMs + warnEveryMs) return
    this.#warnedMs = nowMs
    this.#ports.log(
      'warn',
      `the lease of ${type} ${key} ended before it was renewed, so another worker may repeat its step. If steps block the event loop, lower their concurrency, or raise leaseMs above ${this.#ports.leaseMs}`,
      { saga: type, key },
    )
  }
}

/** The member's side. `pending` has the journals that it is renewing already, because a worker repeats its request. */
export async function renewLeases(
  store: JournalStore,
  renewals: readonly Renewal[],
  pending: Set<string>,
): Promise<void> {
  const renew = async ({ type, key, id, owner, attempt }: Renewal): Promise<void> => {
    const journal = await store.read({ type, key })
    if (journal?.id === id)
      await store.command({ type, key }, journal, { events: [{ type: 'renew', owner, attempt }] })
  }
  const started = renewals.filter(({ id }) => !pending.has(id) && pending.add(id))
  await Promise.all(started.map(renewal => renew(renewal).finally(() => pending.delete(renewal.id))))
}
