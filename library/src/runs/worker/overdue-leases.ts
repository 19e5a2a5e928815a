/**
 * [SG54] Steps that continue in the same turn of the event loop can block it for longer than a lease, although each is short. The
 * worker then receives no responses, and so cannot commit. When a call starts or ends, it asks a member to renew its leases instead.
 */
import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Renewal } from '../../data/groups/remote/client-protocol.ts'
import type { Environment, EventLoop } from '../../data/model/environment.ts'
import type { JournalClient } from './journal-client.ts'
import type { JournalStore, RunName } from './journal-store.ts'

export interface OverdueLeasePorts {
  readonly environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop
  readonly log: Log
  readonly leaseMs: number
  workers(): Iterable<{ readonly name: RunName; readonly client: JournalClient }>
  /** Undefined in a simulated process, whose event loop is never blocked. */
  readonly sender: RenewalSender | undefined
}

export interface RenewalSender {
  /** False during a turn of the node's kernel, which must not be entered. */
  canSend(): boolean
  /** Sends them before it returns. */
  send(renewals: readonly Renewal[]): void
}

const warnEveryMs = 60_000
/** A process whose event loop never turns again must give up its leases. */
const maxOverdueMs = 300_000
const probesPerLease = 20

export class OverdueLeases {
  readonly #ports: OverdueLeasePorts
  #calls = 0
  /** From this time on, the event loop counts as blocked. Infinite while no probe is pending. */
  #checkAtMs = Number.POSITIVE_INFINITY
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(ports: OverdueLeasePorts) {
    this.#ports = ports
  }

  onCallStarted(): void {
    this.#calls += 1
    if (this.#checkAtMs === Number.POSITIVE_INFINITY) this.#probe()
    else this.renewIfBlocked()
  }

  /** Also for a call that is abandoned. */
  onCallEnded(): void {
    this.#calls -= 1
    this.renewIfBlocked()
  }

  /** It sends at once, because a microtask would wait behind the steps that are ready to block next. */
  renewIfBlocked(): void {
    if (this.#checkAtMs === Number.POSITIVE_INFINITY) return
    const { environment, leaseMs, sender } = this.#ports
    const nowMs = environment.nowMs()
    if (nowMs < this.#checkAtMs || !sender?.canSend()) return
    this.#checkAtMs = nowMs + leaseMs / probesPerLease
    // The context may be that of a workflow or a transaction.
    inEmptyContext(() => this.#renew(sender, nowMs))
  }

  /** Only a blocked worker may delegate. One that is merely partitioned must abort its calls when their leases end (SG6). */
  #probe(): void {
    const { environment, leaseMs, sender } = this.#ports
    if (sender === undefined) return
    const intervalMs = leaseMs / probesPerLease
    this.#checkAtMs = environment.nowMs() + 2 * intervalMs
    const onTurn = (): void => {
      this.#checkAtMs = Number.POSITIVE_INFINITY
      if (this.#calls > 0) this.#probe()
    }
    // A timer can fire between two steps that block, so the probe also waits until the sockets have been read.
    inEmptyContext(() =>
      environment.schedule(intervalMs, () => (environment.defer ? environment.defer(onTurn) : onTurn())),
    )
  }

  #renew(sender: RenewalSender, nowMs: number): void {
    const renewals: Renewal[] = []
    for (const { name, client } of this.#ports.workers()) {
      const { id, attempt } = client.journal
      const { owner } = client
      const overdueMs = nowMs - client.renewalDueMs
      if (overdueMs < 0 || overdueMs > maxOverdueMs || client.isPaused || !client.holds({ owner, attempt }))
        continue
      renewals.push({ ...name, id, owner, attempt })
      if (!client.delegateRenewal(nowMs)) this.#warn(name, nowMs)
    }
    if (renewals.length > 0) sender.send(renewals)
  }

  #warn({ type, key }: RunName, nowMs: number): void {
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
