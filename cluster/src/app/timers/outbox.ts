/** [WT8, WT9] Starts the sagas that an actor has requested with `context.run`. */
import { usageError } from '@synod/runtime/protocol'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { storedRequest } from '../model/jobs/arguments.ts'
import type { Saga } from '../model/sagas/definition.ts'
import type { SagaRequest } from '../model/schedules/timers.ts'
import type { Transaction } from '../model/transaction.ts'

export interface OutboxPorts {
  readonly sagas: ReadonlyMap<string, Saga>
  /** [WT20] Runs in `trace`, if given. */
  transaction<Result>(
    body: (tx: Transaction) => Promise<Result>,
    trace: SagaRequest['trace'],
  ): Promise<Result>
}

type Outbox = Actor<{ take(state: object, request: SagaRequest): SagaRequest | undefined }>

/** Calls wait while a backlog of runs fills the outbox (WT18), so requests share transactions. */
const maxBatchSize = 25

/** The identities of indexes are computed once for each definition. */
const outboxes = new WeakMap<Actor, Outbox>()

function outboxOf(actor: Actor): Outbox {
  const definition = { ...actor.definition, on: { take: (): void => undefined } }
  // It shares the record of the type, because it stores the migrated state.
  const { type, earlierDefaults } = actor
  const outbox = outboxes.get(actor) ?? {
    type,
    definition,
    ...(earlierDefaults && { earlierDefaults }),
    isInternal: true,
    isOutbox: true,
  }
  outboxes.set(actor, outbox)
  return outbox
}

/** `requests` may be outdated. Resolves to the first failure, and throws if the cluster is unavailable. */
export async function drainOutbox(
  { sagas, transaction }: OutboxPorts,
  actor: Actor,
  key: string,
  requests: readonly SagaRequest[],
): Promise<TimerFailure | undefined> {
  const outbox = outboxOf(actor)
  let failure: TimerFailure | undefined
  const batches = batchesOf(requests)
  for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
    const [first] = batch
    try {
      const starts = batch.map(request => ({ request, saga: sagaFor(request, sagas) }))
      await transaction(async tx => {
        for (const { request, saga } of starts) {
          const taken = await tx.get(outbox, key).take(request)
          if (taken !== undefined) await tx.run(saga, taken.key, taken.args as never, storedRequest)
        }
      }, first.trace)
    } catch (error) {
      if (batch.length > 1) batches.unshift(...batch.map((request): Batch => [request]))
      else if (error instanceof Unavailable || error instanceof IndefiniteError) throw error
      else failure ??= { timer: `run(${first.type} ${first.key})`, error }
    }
  }
  return failure
}

type Batch = [SagaRequest, ...SagaRequest[]]

/** Groups consecutive requests of the same span. */
function batchesOf(requests: readonly SagaRequest[]): Batch[] {
  const batches: Batch[] = []
  for (const request of requests) {
    const last = batches.at(-1)
    const hasSameSpan = last?.[0].trace?.traceparent === request.trace?.traceparent
    if (last !== undefined && last.length < maxBatchSize && hasSameSpan) last.push(request)
    else batches.push([request])
  }
  return batches
}

function sagaFor({ type }: SagaRequest, sagas: OutboxPorts['sagas']): Saga {
  const saga = sagas.get(type)
  if (saga === undefined) throw usageError(`run type ${type} is not registered: add it to \`runs\``)
  return saga
}
