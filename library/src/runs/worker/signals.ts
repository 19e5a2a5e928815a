import { Refused } from '@synod/cluster/client/errors.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { requireRunNotErased } from '../../data/erasure/model/tombstones.ts'
import type { OnceActor } from '../../data/idempotency/model/once.ts'
import { checked } from '../../data/model/actors/schema.ts'
import { runName } from '../../data/model/function-names.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import type { RescheduleOptions, Saga, SignalOptions } from '../journal/definition.ts'
import { digestOf } from '../journal/digest.ts'
import { SagaCommandRejected } from '../journal/errors.ts'
import { type Journal, runLimits } from '../journal/journal.ts'
import type { Signalled } from '../journal/journal-actor.ts'
import { checkRescheduleOptions, idRule } from '../journal/option-rules.ts'
import { runPhase } from '../journal/phase.ts'
import { requireStorable } from '../journal/results.ts'
import { workflowLimits } from '../workflows/model/state.ts'
import type { JournalStore } from './journal-store.ts'

interface Target {
  readonly tx: Transaction
  readonly store: JournalStore
  readonly runType: Saga
  readonly key: string
}

/** [SG23] The default value distinguishes a signal from a timeout. */
export async function sendSignal(
  { tx, store, runType, key }: Target,
  name: string,
  given: unknown = true,
): Promise<Signalled> {
  const { type, specs } = runType
  if (typeof name !== 'string') throw usageError(`the name of a signal of ${type} must be a string`)
  const what = `the value of signal ${name} of ${type}`
  const value = requireStorable(
    runType.workflow === undefined ? given : checkedSignal(runType, name, given, what),
    what,
  ) as Json
  if (storedSizeOf(value) > runLimits.maxSignalBytes) {
    throw new Refused(
      'tooLarge',
      0,
      `${what} exceeds ${runLimits.maxSignalBytes} bytes, and was not sent: send a reference instead`,
    )
  }
  if (runType.workflow !== undefined) {
    await requireRunNotErased(tx, store.actor(type, true), key)
    return await tx.get(store.actor(type), key).signal({ name, value, digest: '' })
  }
  const waits = specs.filter(({ signal }) => signal === name)
  const step = (waits.find(({ retired }) => !retired) ?? waits[0])?.name
  await requireRunNotErased(tx, store.actor(type), key)
  return await tx.get(store.actor(type), key).signal({ name, step, value, digest: digestOf(value) })
}

function checkedSignal({ type, workflow }: Saga, name: string, value: unknown, what: string): unknown {
  const schemas = workflow?.signals
  if (
    name.length > workflowLimits.nameLength ||
    !name.isWellFormed() ||
    (schemas !== undefined && !Object.hasOwn(schemas, name))
  )
    throw usageError(
      `workflow ${type} has no signal ${name}${schemas ? `: use ${Object.keys(schemas).join(', ')}` : ''}`,
    )
  return checked(schemas?.[name], value, what) ?? null
}

/** [WF8] The ID is an idempotency key in the run's partition. */
export async function sendSignalOnce(
  target: Target,
  records: OnceActor,
  name: string,
  value: unknown,
  options: SignalOptions,
): Promise<Signalled> {
  const { tx, runType, key } = target
  checkOptions(`signal ${name} of ${runType.type}`, options, { id: idRule })
  if (options.id === undefined) return sendSignal(target, name, value)
  const record = tx.get(
    records,
    `${key.split('/')[0]}/signal.${digestOf([runType.type, key, name, String(options.id)])}`,
  )
  if ((await record.admit()) !== undefined) return { journal: undefined, outcome: 'duplicate' }
  const signalled = await sendSignal(target, name, value)
  if (signalled.outcome !== 'late') await record.record(undefined)
  return signalled
}

export async function reschedule(
  { tx, store, runType, key }: Target,
  options: RescheduleOptions,
): Promise<void> {
  checkRescheduleOptions(options)
  const { type } = runType
  const subject = `${runName(runType).kind} ${type} ${key}`
  const atMs = new Date(options.at).getTime()
  const journal = await tx.get(store.actor(type), key).read()
  if (journal === undefined) {
    throw new SagaCommandRejected(`there is no ${subject}: it has not started, or its key has expired`)
  }
  const step = datedStep(subject, journal, options.step)
  const events = [{ type: 'reschedule', step, atMs }] as const
  if ((await store.apply({ type, key }, { id: journal.id, events }, tx)).isAccepted) return
  throw new SagaCommandRejected(
    `${subject} is ${runPhase(journal)}, and no longer waits for this date; it was not moved`,
  )
}

/** Undefined for the start date. The choice ignores progress, so that a repeated request cannot move a later date. */
function datedStep(
  subject: string,
  { steps, startAtMs, notBefore }: Journal,
  given: string | undefined,
): string | undefined {
  if (given === undefined && startAtMs !== undefined && !notBefore?.isDelay) return undefined
  const names = steps.filter(({ hasDate }) => hasDate).map(({ name }) => name)
  const matches = names.filter(name => given === undefined || name === given)
  if (matches.length === 1) return matches[0]
  const remedy = names.length === 0 ? 'it has no step with `at`' : `set \`step\` to ${names.join(' or ')}`
  throw new SagaCommandRejected(`${subject} was not rescheduled: ${remedy}`)
}
