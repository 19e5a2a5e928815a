/**
 * Finds the failures that a function has not recovered from, which a restart runs again (WF15). An outage usually fails many
 * parallel steps, but only the first error ends the function.
 */
import { failedStepsIn } from '../journal/errors.ts'
import { type IndexRange, workflowLimits } from './model/state.ts'
import type { PromiseGraph } from './promise-graph.ts'

/** A request that the function makes after an error. */
export interface Reaction {
  /** The ID of the latest failed operation in its branch. */
  readonly handles: string | undefined
}

export class FailureTracker {
  /** By ID, in the order of the history. `handler` has the names of the operations that its branch has requested since. */
  readonly #failures = new Map<string, { readonly index: number; readonly handler: string[] }>()
  #lastRequest = 0

  onFailure(id: string, index: number): void {
    this.#failures.set(id, { index, handler: [] })
  }

  onRequest({ handles }: Reaction, name: string, position: number): void {
    this.#lastRequest = position
    if (handles !== undefined) this.#failures.get(handles)?.handler.push(name)
  }

  /**
   * `unsettled`: the requests whose outcome the function has not seen. Returns undefined if a restart repeats all these
   * failures without a record: they are the failed step itself, or no request followed them.
   */
  unhandled(
    error: unknown,
    promises: PromiseGraph,
    unsettled: ReadonlyMap<string, Reaction>,
  ): IndexRange[] | undefined {
    const thrown = failedStepsIn(error)
    const ids = new Set([...thrown, ...promises.unhandledErrors().flatMap(one => failedStepsIn(one))])
    const groups = new Set(promises.joinedFailures)
    for (let size = -1; size !== ids.size; ) {
      size = ids.size
      for (const group of groups)
        if ([...group].some(id => ids.has(id)) && groups.delete(group)) for (const id of group) ids.add(id)
    }
    // The end of the run interrupts the other branches. One that has only begun the operations of a handler that
    // has rethrown its error has not recovered either.
    const rethrowing = [...ids].map(id => this.#failures.get(id)?.handler ?? [])
    for (const id of new Set([...unsettled.values()].flatMap(({ handles }) => handles ?? []))) {
      const begun = this.#failures.get(id)?.handler ?? []
      if (begun.length > 0 && rethrowing.some(names => begun.every((name, at) => name === names[at])))
        ids.add(id)
    }
    const ranges: [number, number][] = []
    let current: [number, number] | undefined
    let needsRecord = false
    for (const [id, { index }] of this.#failures) {
      if (!ids.has(id) && !unsettled.has(id)) {
        current = undefined
        continue
      }
      current ??= [index, index]
      current[1] = index
      if (ranges.at(-1) !== current) ranges.push(current)
      needsRecord ||= id !== thrown[0] && index < this.#lastRequest
    }
    return needsRecord ? ranges.slice(0, workflowLimits.retriedRanges) : undefined
  }
}
