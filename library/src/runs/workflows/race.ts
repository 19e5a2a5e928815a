/** `ctx.race` (WF25). It stores nothing: the history determines the winner, so every replay finds the same losers. */
import { usageError } from '@synod/runtime/protocol'
import { Cancelled } from '../journal/errors.ts'
import type { LoopGuard } from './loop-guard.ts'
import type { Branch, PromiseGraph } from './promise-graph.ts'

/** Whether the branch may start no further operations. */
export function isStopped(branch: Branch | undefined): boolean {
  return branch !== undefined && (branch.state === 'lost' || isStopped(branch.parent))
}

export function race(entrants: readonly unknown[], promises: PromiseGraph, guard: LoopGuard): Promise<never> {
  if (!Array.isArray(entrants) || entrants.length === 0)
    throw usageError('ctx.race needs an array with at least one operation or function')
  for (const [at, entrant] of entrants.entries()) {
    // An element takes as much memory as an operation.
    const stopped = guard.substitute('operations')
    if (stopped !== undefined) return stopped
    if (typeof entrant === 'function' || (entrant instanceof Promise && promises.traceToOperations(entrant)))
      continue
    throw usageError(
      `element ${at} of ctx.race is not an operation of ctx, so it could not be withdrawn: pass a function, as in () => helper(ctx)`,
    )
  }
  const { promise, resolve, reject } = Promise.withResolvers<never>()
  const own = entrants.map(() => promises.newBranch(promise))
  for (const [at, branch] of own.entries()) {
    const entrant = entrants[at]
    const input: Promise<unknown> =
      typeof entrant === 'function' ? promises.runIn(branch, async () => await entrant()) : entrant
    const decide = (settle: (outcome: never) => void) => (outcome: unknown) => {
      if (branch.state !== 'racing') return
      // A cancellation reaches all branches, and each must be able to clean up (WF20).
      for (const other of own)
        other.state = other === branch || outcome instanceof Cancelled ? 'released' : 'lost'
      if (outcome instanceof Cancelled) promises.onRaceCancelled(promise)
      settle(outcome as never)
    }
    promises.onRaced(input, Promise.prototype.then.call(input, decide(resolve), decide(reject)), promise)
  }
  return promise
}
