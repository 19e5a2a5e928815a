/**
 * [AP25] Calls of an application in the body of a transaction, that are no part of it. They would change what the
 * transaction has read, so that it starts over until its deadline, and repeats them each time.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import { usageError } from '@synod/runtime/protocol'
import type { Pacing } from '../budget/time-slices.ts'

interface Body {
  readonly cluster: object
  /** Code that the body has started may go on, and then it may call. */
  isOver: boolean
  /** [WF4] The replay whose function is running. */
  readonly workflow?: object
  readonly isQuery?: boolean
  /** Paces its calls on the application, which a loop may repeat even though they fail. */
  readonly pacing?: Pacing
  readonly step?: Step
}

/** An attempt of a saga's or workflow's step, or of a job. */
interface Step {
  readonly abortReason: Error | undefined
}

const bodies = new AsyncLocalStorage<Body>()

/** `cluster`: the one of the transaction. A body may call others. */
export async function asBody<Result>(
  cluster: object,
  pacing: Pacing,
  run: () => Promise<Result>,
  isQuery = false,
): Promise<Result> {
  const body: Body = { cluster, isOver: false, isQuery, pacing }
  try {
    return await bodies.run(body, run)
  } finally {
    body.isOver = true
  }
}

/** `name`: of the call, like `seats.hold`. */
export function refuseInBody(cluster: object, name: string): void {
  const body = bodies.getStore()
  if (body?.workflow !== undefined)
    throw usageError(
      `${name} was called on the application in a workflow, and every replay would repeat it: use ctx.transaction or ctx.step`,
    )
  if (body === undefined || body.isOver || body.cluster !== cluster) return
  if (body.isQuery)
    throw usageError(
      `${name} was called on the application inside a query, which would miss later changes: use the query's first argument`,
    )
  throw usageError(
    `${name} was called on the application inside a transaction, and would not be part of it: ` +
      'write tx.get(…) instead of app.get(…), or call it before the transaction',
  )
}

export function asWorkflow<Result>(workflow: { readonly pacing: Pacing }, run: () => Result): Result {
  return bodies.run({ cluster: workflow, isOver: false, workflow, pacing: workflow.pacing }, run)
}

/** Lets the calls of a step be slowed down once it has been aborted (CY4). */
export function asStep<Result>(step: Step, run: () => Result): Result {
  return bodies.run({ cluster: step, isOver: false, step }, run)
}

export function currentBody(): Pick<Body, 'pacing' | 'step'> | undefined {
  const body = bodies.getStore()
  return body?.isOver ? undefined : body
}

export function currentWorkflow(): object | undefined {
  return bodies.getStore()?.workflow
}
