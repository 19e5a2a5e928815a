/** The `ctx` of a workflow: validates each call, and turns it into a request to the replay. */

import { inspect } from 'node:util'
import * as is from '@synod/cluster/config/option-rules.ts'
import {
  checkDefinition,
  checkOptions,
  checkValue,
  invalidOption,
  type OptionRules,
  rejectOptions,
} from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { jsonBytes } from '../../data/collections/model/format.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { copyValue } from '../../data/model/values/value.ts'
import { parseArgs } from '../jobs/model/arguments.ts'
import type { RunOptions, Saga } from '../journal/definition.ts'
import { Cancelled, Impossible, StepFailed } from '../journal/errors.ts'
import { unixMsOf } from '../journal/evaluation.ts'
import type { Ticket } from '../journal/journal.ts'
import { idRule, retryRules, retrySynonyms, runRules, runSynonyms } from '../journal/option-rules.ts'
import { requireStorable } from '../journal/results.ts'
import { uniqueKeyOf } from '../journal/step-transactions.ts'
import { priorityRule, queueRule, ticketFor } from '../queues/model/definition.ts'
import { forEach, type Loop, type Page } from './for-each.ts'
import type {
  EffectOptions,
  OperationOptions,
  Workflow,
  WorkflowContext,
  WorkflowStepContext,
  WorkflowStepOptions,
} from './model/definition.ts'
import { childSuffix, idempotencyKeyOf, labelFor, type RunIdentity, shortId } from './model/operation-ids.ts'
import { type HistoryEntry, workflowLimits } from './model/state.ts'

/** An operation that the function has asked for. */
export type Request = Pick<HistoryEntry, 'id' | 'undoes'> &
  Pick<EffectOptions, 'cancellable'> &
  (
    | {
        readonly kind: 'call'
        readonly call: (context: WorkflowStepContext) => unknown
        readonly options: WorkflowStepOptions<unknown>
        readonly ticket: Ticket | undefined
      }
    | {
        readonly kind: 'change'
        /** `items`: the size of `page`. */
        readonly body: (tx: Transaction, items: number) => unknown
        readonly page?: Page
        readonly undo: ((tx: Transaction, result: unknown) => unknown) | undefined
      }
    /** `isNamed`: the result includes the name of the signal. */
    | {
        readonly kind: 'wait'
        readonly accepts?: readonly string[]
        readonly isNamed?: boolean
        readonly delayMs?: number
        readonly atMs?: number
      }
    | {
        readonly kind: 'child'
        readonly runType: Saga
        readonly args: object
        readonly options: RunOptions | undefined
      }
  )

export interface ContextPorts {
  readonly runType: Saga
  readonly run: RunIdentity
  readonly version: number
  /** That of the start replaces those of the steps. */
  readonly priority?: number | undefined
  /** [WF4] Throws unless the function itself is running. */
  enter(method: string): void
  request(name: string, request: Request): { readonly name: string; readonly promise: Promise<never> }
  /** The entry of an operation that may have happened, and has not been compensated. */
  compensable(name: string): HistoryEntry | undefined
  /** Whether a cancellation has reached the function. */
  isCancelled(): boolean
  now(): number
  uuid(): string
  race(entrants: readonly unknown[]): Promise<never>
  /** Lets `ctx.race` accept a promise that `request` has not returned. */
  onOperation(promise: Promise<unknown>): void
  continueAs(args: Json): void
}

const effectRules = { id: idRule, cancellable: is.boolean, undo: is.callback }
const stepRules: OptionRules<WorkflowStepOptions<unknown>> = {
  ...retryRules,
  ...effectRules,
  undoOptions: is.object({ ...retryRules, byKey: is.boolean }),
  queue: queueRule,
  queueKey: is.text('a string'),
  priority: priorityRule,
}
/** A delay that is computed from a date in the past is negative. */
const delayRule = is.rule(
  'a number of milliseconds',
  ms => typeof ms === 'number' && ms < Number.POSITIVE_INFINITY,
)
const maxAcceptedLength = 300

export interface Context {
  readonly ctx: WorkflowContext
  /** The operations whose `ctx.undo` is in progress. It may still be waiting for their outcome. */
  readonly undoing: ReadonlySet<string>
}

export function contextFor(ports: ContextPorts): Context {
  const { runType, run, version, enter, request, now, uuid, continueAs } = ports
  const undoables = new WeakMap<Promise<unknown>, () => Promise<void>>()
  const children = new WeakMap<Promise<unknown>, { readonly name: string; readonly runType: Saga }>()
  const undoing = new Set<string>()
  const progress = { done: 0, total: 0 }
  const undoable = (given: string, operation: Undoable): Promise<never> => {
    const { name, promise } = request(given, operation)
    let undone: Promise<void> | undefined
    if ((operation.kind === 'call' ? operation.options : operation).undo === undefined) return promise
    undoables.set(promise, () => {
      if (undone === undefined) undoing.add(name)
      undone ??= compensate(ports, name, operation, promise).finally(() => undoing.delete(name))
      ports.onOperation(undone)
      return undone
    })
    return promise
  }
  const named = (method: string, name: unknown): string => {
    enter(method)
    if (
      typeof name !== 'string' ||
      name === '' ||
      name.length > workflowLimits.nameLength ||
      !name.isWellFormed()
    )
      throw usageError(
        `the name in ctx.${method} is ${inspect(name)}: use 1 to ${workflowLimits.nameLength} characters`,
      )
    return `workflow ${runType.type}, ${method} ${name}`
  }
  const ctx: Context['ctx'] = {
    key: run.key,
    version,
    step(name, call, options = {}) {
      const where = named('step', name)
      checkValue(`${where}: the second argument`, call, is.callback)
      checkDefinition(where, options, stepRules, retrySynonyms)
      const { queue, queueKey, priority } = options
      const ticket =
        (queue ?? queueKey ?? priority) === undefined
          ? undefined
          : ticketFor(where, queue as never, queueKey, ports.priority ?? priority)
      return undoable(name, {
        kind: 'call',
        id: shortId(options.id),
        cancellable: options.cancellable ?? true,
        call,
        options: { ...options } as WorkflowStepOptions<unknown>,
        ticket,
      })
    },
    transaction(name, body, options = {}) {
      const where = named('transaction', name)
      checkValue(`${where}: the second argument`, body, is.callback)
      checkDefinition(where, options, effectRules)
      return undoable(name, {
        kind: 'change',
        id: shortId(options.id),
        cancellable: options.cancellable ?? true,
        body: tx => body(tx),
        undo: options.undo as never,
      })
    },
    forEach(name, actor, index, match, body, surplus?: unknown) {
      const where = named('forEach', name)
      if (actor?.definition === undefined)
        throw usageError(`${where}: the second argument must be an actor type`)
      checkValue(`${where}: the fifth argument`, body, is.callback)
      rejectOptions(where, surplus)
      const transact = (label: string, page: Page): Promise<never> =>
        request(label, { kind: 'change', body: page.body as never, undo: undefined, page }).promise
      return forEach(
        { progress, transact },
        { name, actor: actor as Actor, index, match, body: body as Loop['body'] },
      )
    },
    undo(operation) {
      enter('undo')
      const start = undoables.get(operation)
      if (start === undefined)
        throw usageError(
          'ctx.undo needs the promise of a ctx.step or ctx.transaction that has the option undo',
        )
      return start()
    },
    race(entrants, surplus?: unknown) {
      enter('race')
      rejectOptions('ctx.race', surplus)
      return ports.race(entrants)
    },
    sleep(until, surplus?: unknown) {
      enter('sleep')
      rejectOptions('ctx.sleep', surplus)
      const due =
        typeof until === 'object'
          ? { atMs: unixMsOf('`at` of ctx.sleep', until?.at) }
          : delayOf(checkValue('the delay of ctx.sleep', until, delayRule))
      return request('sleep', { kind: 'wait', ...due }).promise
    },
    receive(
      names: string | readonly string[],
      options: OperationOptions & { readonly timeoutMs?: number; readonly at?: Date | number } = {},
    ) {
      const accepts = [names].flat()
      const { signals } = runType.workflow ?? {}
      for (const name of accepts.length === 0 ? [''] : accepts) {
        const where = named('receive', name)
        if (signals !== undefined && !Object.hasOwn(signals, name))
          throw usageError(`${where}: add it to \`signals\``)
      }
      if (accepts.join().length > maxAcceptedLength)
        throw usageError(`the names in ctx.receive exceed ${maxAcceptedLength} characters together`)
      checkOptions('ctx.receive', options, { id: idRule, timeoutMs: delayRule, at: is.date })
      const { at, timeoutMs } = options
      if (at !== undefined && timeoutMs !== undefined)
        throw invalidOption('ctx.receive: timeoutMs', timeoutMs, 'use either timeoutMs or `at`')
      const due =
        at === undefined ? timeoutMs !== undefined && delayOf(timeoutMs) : { atMs: new Date(at).getTime() }
      const id = shortId(options.id)
      return request(accepts[0] as string, {
        kind: 'wait',
        id,
        accepts,
        isNamed: Array.isArray(names),
        ...due,
      }).promise
    },
    child(name: string, child: Saga, ...input: unknown[]) {
      const where = named('child', name)
      if (!Array.isArray(child?.specs))
        throw usageError(`${where}: the second argument must be a workflow or a saga`)
      checkOptions(where, input[1], { id: idRule, ...runRules }, runSynonyms)
      const [args = {}, { id, ...options } = {}] = input as [
        args?: object,
        options?: RunOptions & OperationOptions,
      ]
      const started = request(name, {
        kind: 'child',
        id: shortId(id),
        runType: child,
        args: requireStorable(args, `the arguments of child ${name}`) as object,
        options,
      })
      children.set(started.promise, { name: started.name, runType: child })
      return started.promise
    },
    signal(promise, name, value = true, options = {}) {
      const where = named('signal', name)
      checkOptions(where, options, { id: idRule })
      const child = children.get(promise)
      if (child === undefined)
        throw usageError(`${where}: the first argument must be the promise of ctx.child`)
      const copy = requireStorable(value, `the value of signal ${name}`)
      const body = async (tx: Transaction): Promise<void> => {
        const outcome = await tx.signal(
          child.runType as Workflow,
          run.key + childSuffix(run, child.name),
          name,
          copy,
        )
        if (!['accepted', 'buffered', 'duplicate'].includes(outcome))
          throw new Impossible(`child ${child.name} did not accept signal ${name}: ${outcome}`)
      }
      // The child is part of the name. As an `id`, it would make a restart treat all signals to that child as the same.
      const label = labelFor(`signal ${name}`, shortId(child.name))
      return request(label, { kind: 'change', id: shortId(options.id), body, undo: undefined }).promise
    },
    now,
    uuid() {
      enter('uuid')
      return uuid()
    },
    continueAs(args = {}) {
      enter('continueAs')
      const next = requirePayload(args, 'the argument of ctx.continueAs') as Json
      parseArgs(runType, next)
      continueAs(next)
      return new Promise(() => undefined)
    },
  }
  return { ctx, undoing }
}

type Undoable = Extract<Request, { readonly kind: 'call' | 'change' }>

/** Waits for the outcome of an operation, and then runs its `undo` as an operation of its own (WF21). */
async function compensate(
  { runType, run, request, compensable, isCancelled }: ContextPorts,
  name: string,
  operation: Undoable,
  outcome: Promise<unknown>,
): Promise<void> {
  const isCleanup = isCancelled()
  const error = await outcome.then(
    () => undefined,
    (thrown: unknown) => thrown,
  )
  // The caller would otherwise continue as if the run had not been cancelled.
  if (error instanceof Cancelled && !isCleanup) throw error
  const entry = compensable(name)
  // A cancelled run compensates all of its steps anyway.
  if (entry === undefined || isCancelled()) return
  // Without a result, only a compensation by key is possible.
  if (entry.state === 'inDoubt' && !entry.byKey) throw error
  const target = { id: shortId(name), undoes: name, cancellable: false }
  const result = (): Json | undefined => copyValue(entry.result) as Json | undefined
  if (operation.kind === 'change') {
    const body = async (tx: Transaction): Promise<void> => void (await operation.undo?.(tx, result()))
    return request('undo', { ...target, kind: 'change', body, undo: undefined }).promise
  }
  const { undo, undoOptions, queue } = operation.options
  const key = idempotencyKeyOf(runType.type, run, entry)
  // The keys are those of the step, as when the failure of the run compensates it.
  const idempotencyKey = uniqueKeyOf(run.id, key)
  const call = async ({ signal, attempt }: WorkflowStepContext): Promise<void> =>
    void (await undo?.(result(), { signal, attempt, key, idempotencyKey }))
  await request('undo', { ...operation, ...target, call, options: { ...undoOptions, queue } }).promise
  if (entry.abandoned === undefined) return
  const message = 'it was compensated, but an attempt that ignored its abort signal may still take effect'
  throw new StepFailed(name, { name: 'Error', message }, true)
}

/** The upper bound keeps the date valid. */
function delayOf(ms: number): { readonly delayMs: number } {
  return { delayMs: Math.min(Math.ceil(Math.max(ms, 0)), 2 ** 50) }
}

/** Returns a copy. Throws a `TypeError` if it cannot be stored, or exceeds `maxBytes`. */
export function requirePayload(
  value: unknown,
  what: string,
  maxBytes: number = workflowLimits.payloadBytes,
): Json | undefined {
  const json = requireStorable(value, what)
  if (json === undefined || storedBytes(json) <= maxBytes) return json
  throw usageError(`${what} exceeds ${maxBytes} bytes: use a reference instead`)
}

/** As a collection counts them (CO9). */
export function storedBytes(value: Json): number {
  return Math.max(storedSizeOf(value), jsonBytes(value))
}
