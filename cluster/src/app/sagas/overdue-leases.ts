/**
 * [SG54] Steps that continue in the same turn of the event loop can block it for longer than a lease, although each is short. The
 * worker then receives no responses, and so cannot commit. Between two steps, it asks a member to renew its leases instead.
 */
import { promiseHooks } from 'node:v8'
import { inEmptyContext } from '../../client/async-context.ts'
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
  /** Sends them before it returns. */
  send(renewals: readonly Renewal[]): void
  readonly afterContinuations: ContinuationHook | undefined
}

/** Calls the listener between the continuations of steps. Returns a function that stops this. */
export type ContinuationHook = (listener: () => void) => () => void

/**
 * A step continues when a promise settles. The hook slows every promise a little, so it is not installed for calls that end
 * before the next I/O. `onAfter` would miss the `await`s that began before it was installed.
 */
export const afterContinuations: ContinuationHook = listener => {
  let stop: (() => void) | undefined
  let isStopped = false
  process.nextTick(() => {
    if (!isStopped) stop = promiseHooks.onSettled(listener) as () => void
  })
  return () => {
    isStopped = true
    stop?.()
  }
}

const warnEveryMs = 60_000
/** A process that loops over promises for ever must give up its leases. */
const maxOverdueMs = 300_000

export class OverdueLeases {
  readonly #ports: OverdueLeasePorts
  #calls = 0
  #stopHook: (() => void) | undefined
  #checkedMs = Number.NEGATIVE_INFINITY
  #sentMs = Number.NEGATIVE_INFINITY
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(ports: OverdueLeasePorts) {
    this.#ports = ports
  }

  /** Watches a call until it has ended. */
  readonly track = (ended: Promise<void>): void => {
    if (++this.#calls === 2) this.#stopHook ??= this.#ports.afterContinuations?.(this.#onYield)
    void ended.then(() => {
      this.#onYield()
      if (--this.#calls > 0) return
      this.#stopHook?.()
      this.#stopHook = undefined
    })
  }

  /** An ordinary renewal has this long to commit. */
  get #slackMs(): number {
    return this.#ports.leaseMs / 20
  }

  readonly #onYield = (): void => {
    const nowMs = this.#ports.environment.nowMs()
    if (nowMs < this.#checkedMs + this.#slackMs) return
    this.#checkedMs = nowMs
    // A hook must not create promises, and its context may be that of a workflow or a transaction.
    inEmptyContext(() => queueMicrotask(() => this.#renew(nowMs)))
  }

  #renew(nowMs: number): void {
    const { leaseMs, workers, send } = this.#ports
    const renewals: Renewal[] = []
    for (const { name, client } of workers()) {
      const { id, attempt } = client.journal
      const { owner } = client
      const overdueMs = nowMs - client.renewalDueMs
      if (overdueMs < this.#slackMs || overdueMs > maxOverdueMs || !client.holds({ owner, attempt })) continue
      renewals.push({ ...name, id, owner, attempt })
      if (nowMs >= Math.max(client.leaseEndsMs, this.#sentMs + leaseMs)) this.#warn(name, nowMs)
    }
    if (renewals.length === 0) return
    send(renewals)
    this.#sentMs = nowMs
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
