/** `tx.signal` and `tx.reschedule`: validates their input, and applies them to a journal within a transaction. */
import { sizeOf } from '@synod/actors'
import { type Json, usageError } from '@synod/runtime/protocol'
import { Refused } from '../../client/errors.ts'
import { requireSagaNotErased } from '../model/erasure/tombstones.ts'
import type { RescheduleOptions, Saga } from '../model/sagas/definition.ts'
import { SagaCommandRejected } from '../model/sagas/errors.ts'
import { unixMsOf } from '../model/sagas/evaluation.ts'
import { type Journal, sagaLimits, sagaState } from '../model/sagas/journal.ts'
import { digestOf, type Signalled } from '../model/sagas/journal-actor.ts'
import { checkRescheduleOptions } from '../model/sagas/option-names.ts'
import { requireJson } from '../model/sagas/results.ts'
import type { Transaction } from '../model/transaction.ts'
import type { JournalStore } from './journal-store.ts'

interface Target {
  readonly tx: Transaction
  readonly store: JournalStore
  readonly saga: Saga
  readonly key: string
}

/** [SG23] The default value distinguishes a signal from a timeout. */
export async function sendSignal(
  { tx, store, saga, key }: Target,
  name: string,
  given: unknown = true,
): Promise<Signalled> {
  const { type, specs } = saga
  if (typeof name !== 'string') throw usageError(`the name of a signal of ${type} must be a string`)
  const what = `the value of signal ${name} of ${type}`
  const value = requireJson(given, what) as Json
  if (sizeOf(value) > sagaLimits.maxSignalBytes) {
    throw new Refused(
      'tooLarge',
      0,
      `${what} exceeds ${sagaLimits.maxSignalBytes} bytes, and was not sent: send a reference instead`,
    )
  }
  const waits = specs.filter(({ signal }) => signal === name)
  const step = (waits.find(({ retired }) => !retired) ?? waits[0])?.name
  await requireSagaNotErased(tx, store.actor(type), key)
  return await tx.get(store.actor(type), key).signal({ name, step, value, digest: digestOf(value) })
}

/** [SG27] */
export async function reschedule(
  { tx, store, saga: { type }, key }: Target,
  options: RescheduleOptions,
): Promise<void> {
  checkRescheduleOptions(options)
  const subject = `saga ${type} ${key}`
  const atMs = unixMsOf(`the option \`at\` for ${subject}`, options?.at)
  const journal = await tx.get(store.actor(type), key).read()
  if (journal === undefined) {
    throw new SagaCommandRejected(`there is no ${subject}: it has not started, or its key has expired`)
  }
  const step = datedStep(subject, journal, options.step)
  const events = [{ type: 'reschedule', step, atMs }] as const
  if ((await store.apply({ type, key }, { id: journal.id, events }, tx)).isAccepted) return
  throw new SagaCommandRejected(
    `${subject} is ${sagaState(journal)}, and no longer waits for this date; it was not moved`,
  )
}

/** Undefined for the start date. The choice ignores progress, so that a repeated request cannot move a later date. */
function datedStep(
  subject: string,
  { steps, startAtMs }: Journal,
  given: string | undefined,
): string | undefined {
  if (given === undefined && startAtMs !== undefined) return undefined
  const names = steps.filter(({ hasDate }) => hasDate).map(({ name }) => name)
  const matches = names.filter(name => given === undefined || name === given)
  if (matches.length === 1) return matches[0]
  const remedy = names.length === 0 ? 'it has no step with `at`' : `set \`step\` to ${names.join(' or ')}`
  throw new SagaCommandRejected(`${subject} was not rescheduled: ${remedy}`)
}
