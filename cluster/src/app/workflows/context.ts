/** The `ctx` of a workflow: validates each call, and turns it into a request to the replay. */
import { inspect } from 'node:util'
import { sizeOf } from '@synod/actors'
import { type Json, milliseconds, usageError } from '@synod/runtime/protocol'
import { requireKnownOptions, ticketFor } from '../model/queues/definition.ts'
import { checkWork, type RunOptions, type Saga } from '../model/sagas/definition.ts'
import { unixMsOf } from '../model/sagas/evaluation.ts'
import type { Ticket } from '../model/sagas/journal.ts'
import { requireJson } from '../model/sagas/results.ts'
import type { Transaction } from '../model/transaction.ts'
import type {
  WorkflowContext,
  WorkflowStepContext,
  WorkflowStepOptions,
} from '../model/workflows/definition.ts'
import { workflowLimits } from '../model/workflows/state.ts'

/** An operation that the function has asked for. */
export type Request =
  | {
      readonly kind: 'call'
      readonly call: (context: WorkflowStepContext) => unknown
      readonly options: WorkflowStepOptions<unknown>
      readonly ticket: Ticket | undefined
    }
  | {
      readonly kind: 'change'
      readonly body: (tx: Transaction) => unknown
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
      readonly saga: Saga
      readonly args: object
      readonly options: RunOptions | undefined
    }

export interface ContextPorts {
  readonly saga: Saga
  readonly key: string
  readonly version: number
  /** [WF4] Throws unless the function itself is running. */
  enter(method: string): void
  request(name: string, request: Request): Promise<never>
  now(): number
  uuid(): string
  continueAs(args: Json): void
}

const retryOptions = ['timeoutMs', 'maxAttempts', 'backoff']
const stepOptions = [...retryOptions, 'undo', 'undoOptions', 'queue', 'queueKey', 'priority']
const maxAcceptedLength = 300

export function contextFor({
  saga,
  key,
  version,
  enter,
  request,
  now,
  uuid,
  continueAs,
}: ContextPorts): WorkflowContext {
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
    return `workflow ${saga.type}, ${method} ${name}`
  }
  return {
    key,
    version,
    step(name, call, options = {}) {
      const where = named('step', name)
      requireKnownOptions(where, options, stepOptions)
      const { undo, undoOptions, queue, queueKey, priority } = options
      requireFunctions(where, call, undo)
      checkWork(where, { ...options, call })
      requireKnownOptions(`${where}, undoOptions`, undoOptions, [...retryOptions, 'byKey'])
      if (undoOptions !== undefined) checkWork(`${where}, undoOptions`, { ...undoOptions, call })
      const ticket =
        (queue ?? queueKey ?? priority) === undefined
          ? undefined
          : ticketFor(where, queue as never, queueKey, priority)
      return request(name, {
        kind: 'call',
        call,
        options: { ...options } as WorkflowStepOptions<unknown>,
        ticket,
      })
    },
    transaction(name, body, options = {}) {
      const where = named('transaction', name)
      requireKnownOptions(where, options, ['undo'])
      requireFunctions(where, body, options.undo)
      return request(name, { kind: 'change', body, undo: options.undo as never })
    },
    sleep(until) {
      enter('sleep')
      // A delay that is computed from a date in the past is negative.
      const due =
        typeof until === 'object'
          ? { atMs: unixMsOf('`at` of ctx.sleep', until?.at) }
          : delayOf('the delay of ctx.sleep', until)
      return request('sleep', { kind: 'wait', ...due })
    },
    receive(
      names: string | readonly string[],
      options: { readonly timeoutMs?: number; readonly at?: Date | number } = {},
    ) {
      const accepts = [names].flat()
      const { signals } = saga.workflow ?? {}
      for (const name of accepts.length === 0 ? [''] : accepts) {
        const where = named('receive', name)
        if (signals !== undefined && !Object.hasOwn(signals, name))
          throw usageError(`${where}: add it to \`signals\``)
      }
      if (accepts.join().length > maxAcceptedLength)
        throw usageError(`the names in ctx.receive exceed ${maxAcceptedLength} characters together`)
      requireKnownOptions('ctx.receive', options, 'at' in Object(options) ? ['at'] : ['timeoutMs', 'at'])
      const { at, timeoutMs } = options
      const due =
        at === undefined
          ? timeoutMs !== undefined && delayOf('timeoutMs of ctx.receive', timeoutMs)
          : { atMs: unixMsOf('`at` of ctx.receive', at) }
      return request(accepts[0] as string, { kind: 'wait', accepts, isNamed: Array.isArray(names), ...due })
    },
    child(name: string, child: Saga, ...input: unknown[]) {
      const where = named('child', name)
      if (!Array.isArray(child?.specs))
        throw usageError(`${where}: the second argument must be a workflow or a saga`)
      const [args = {}, options] = input as [args?: object, options?: RunOptions]
      return request(name, {
        kind: 'child',
        saga: child,
        args: requireJson(args, `the arguments of child ${name}`) as object,
        options,
      })
    },
    now() {
      enter('now')
      return now()
    },
    uuid() {
      enter('uuid')
      return uuid()
    },
    continueAs(args = {}) {
      enter('continueAs')
      continueAs(requirePayload(args, 'the argument of ctx.continueAs') as Json)
      return new Promise(() => undefined)
    },
  }
}

function requireFunctions(where: string, run: unknown, undo: unknown = run): void {
  if (typeof run !== 'function') throw usageError(`${where}: the second argument must be a function`)
  if (typeof undo !== 'function') throw usageError(`${where}: undo must be a function`)
}

/** The upper bound keeps the date valid. */
function delayOf(what: string, ms: number): { readonly delayMs: number } {
  return {
    delayMs: Math.min(
      Math.ceil(milliseconds(what, typeof ms === 'number' ? Math.max(ms, 0) : ms, { least: 0 })),
      2 ** 50,
    ),
  }
}

/** Returns a copy. Throws a `TypeError` if it is not JSON of at most `maxBytes`. */
export function requirePayload(
  value: unknown,
  what: string,
  maxBytes: number = workflowLimits.payloadBytes,
): Json | undefined {
  const json = requireJson(value, what)
  if (json === undefined || storedBytes(json) <= maxBytes) return json
  throw usageError(`${what} exceeds ${maxBytes} bytes: use a reference instead`)
}

/** As a collection counts them (CO9). */
export function storedBytes(value: Json): number {
  return Math.max(sizeOf(value), Buffer.byteLength(JSON.stringify(value)))
}
