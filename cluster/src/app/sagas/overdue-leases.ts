/**
 * [SG54] Steps that continue in the same turn of the event loop can block it for longer than a lease, although each is short. The
 * worker then receives no responses, and so cannot commit. Between two steps, it asks a member to renew its leases instead.
 */
import { promiseHooks } from 'node:v8'
import { inEmptyContext } from '../../client/async-context.ts'
import type { Log } from '../../node/logging/log.ts'
import type { Renewal } from '../groups/remote/client-protocol.ts'
import type { Environment, EventLoop } from '../model/environment.ts'
import type { JournalClient } from './journal-client.ts'
import type { JournalStore, SagaName } from './journal-store.ts'

export interface OverdueLeasePorts {
  readonly environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop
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
 * A step that has blocked goes on to create or settle a promise. The hooks slow every promise a little, so they are not installed
 * for calls that end before the next I/O.
 */
export const afterContinuations: ContinuationHook = listener => {
  let stop: (() => void) | undefined
  let isStopped = false
  process.nextTick(() => {
    if (!isStopped) stop = promiseHooks.createHook({ init: listener, settled: listener }) as () => void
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
  /** Infinite from when the event loop has turned until the next promise. */
  #checkAtMs = Number.POSITIVE_INFINITY
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(ports: OverdueLeasePorts) {
    this.#ports = ports
  }

  /** For each call. Returns the function that ends it, also if the call is abandoned. */
  readonly track = (): (() => void) => {
    const { afterContinuations } = this.#ports
    if (afterContinuations === undefined) return () => undefined
    this.#onYield()
    if (++this.#calls === 1) this.#stopHook = afterContinuations(this.#onYield)
    return () => {
      this.#onYield()
      if (--this.#calls === 0) this.#stopHook?.()
    }
  }

  /** It sends at once, because a microtask would wait behind the steps that are ready to block next. */
  readonly #onYield = (): void => {
    const { environment, leaseMs } = this.#ports
    const nowMs = environment.nowMs()
    const hasTurned = this.#checkAtMs === Number.POSITIVE_INFINITY
    if (!hasTurned && nowMs < this.#checkAtMs) return
    this.#checkAtMs = nowMs + leaseMs / 20
    // The context may be that of a workflow or a transaction.
    inEmptyContext(() => {
      if (!hasTurned) this.#renew(nowMs)
      else if (environment.defer === undefined) environment.schedule(0, this.#onTurn)
      else environment.defer(this.#onTurn)
    })
  }

  readonly #onTurn = (): void => {
    this.#checkAtMs = Number.POSITIVE_INFINITY
  }

  #renew(nowMs: number): void {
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
    if (renewals.length > 0) this.#ports.send(renewals)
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
