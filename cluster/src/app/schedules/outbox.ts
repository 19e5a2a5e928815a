/** [WT8, WT9] Starts the sagas that an actor has requested with `context.run`. */
import { usageError } from '@synod/runtime/protocol'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import type { Log } from '../../node/log/log.ts'
import type { Actor } from '../actors/definition.ts'
import type { TimerFailure } from '../actors/draft.ts'
import { KeyErased } from '../erasure/errors.ts'
import type { Saga } from '../sagas/definition.ts'
import { messageOf } from '../sagas/errors.ts'
import type { Transaction } from '../transactions/transaction.ts'
import type { SagaRequest } from './timers.ts'

export interface OutboxPorts {
  readonly sagas: ReadonlyMap<string, Saga>
  readonly log: Log
  /** [WT20] Runs in `trace`, if given. */
  transaction<Result>(
    body: (tx: Transaction) => Promise<Result>,
    trace: SagaRequest['trace'],
  ): Promise<Result>
}

type Outbox = Actor<{ take(state: object, request: SagaRequest): SagaRequest | undefined }>

/** `requests` may be outdated. Resolves to the first failure, and throws if the cluster is unavailable. */
export async function drainOutbox(
  { sagas, log, transaction }: OutboxPorts,
  actor: Actor,
  key: string,
  requests: readonly SagaRequest[],
): Promise<TimerFailure | undefined> {
  const definition = { ...actor.definition, on: { take: (): void => undefined } }
  const outbox: Outbox = { type: actor.type, definition, isInternal: true, isOutbox: true }
  let failure: TimerFailure | undefined
  for (const request of requests) {
    const name = `${request.type} ${request.key}`
    try {
      const saga = sagas.get(request.type)
      if (saga === undefined) throw usageError(`saga ${request.type} is not registered: add it to \`sagas\``)
      const rejection = await transaction(
        async tx => start(tx, saga, await tx.get(outbox, key).take(request)),
        request.trace,
      )
      if (rejection === undefined) continue
      log('error', `${actor.type} ${key} did not start saga ${name}: ${rejection}`, {
        actor: actor.type,
        key,
      })
    } catch (error) {
      if (error instanceof Unavailable || error instanceof IndefiniteError) throw error
      failure ??= { timer: `run(${name})`, error }
    }
  }
  return failure
}

/** Resolves to the reason if the saga must never start. */
async function start(
  tx: Transaction,
  saga: Saga,
  request: SagaRequest | undefined,
): Promise<string | undefined> {
  try {
    if (request !== undefined) await tx.run(saga, request.key, request.args as never)
    return undefined
  } catch (error) {
    if (error instanceof KeyErased || (error as { code?: string }).code === 'SYNOD_KEY_REUSED')
      return messageOf(error)
    throw error
  }
}
