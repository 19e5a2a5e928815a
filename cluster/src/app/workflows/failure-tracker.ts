/**
 * Finds the failures that a function has not recovered from, which a restart runs again (WF15). An outage usually fails many
 * parallel steps, but only the first error ends the function.
 */
import { failedStepsIn } from '../model/sagas/errors.ts'
import { type IndexRange, workflowLimits } from '../model/workflows/state.ts'
import type { PromiseGraph } from './promise-graph.ts'

/** A request that the function makes after an error. */
export interface Reaction {
  /** The ID of the latest failed operation in its branch. */
  readonly handles: string | undefined
  /** `CallSite.path` of the request. */
  readonly path: string | undefined
}

export class FailureTracker {
  /** By ID, in the order of the history. `paths` has the call sites of the requests that handled the failure. */
  readonly #failures = new Map<string, { readonly index: number; readonly paths: Set<string | undefined> }>()
  #lastRequest = 0

  get isEmpty(): boolean {
    return this.#failures.size === 0
  }

  onFailure(id: string, index: number): void {
    this.#failures.set(id, { index, paths: new Set() })
  }

  onRequest({ handles, path }: Reaction, position: number): void {
    this.#lastRequest = position
    if (handles !== undefined && path !== undefined) this.#failures.get(handles)?.paths.add(path)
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
    // The end of the run interrupts the other branches. Those in the same `catch` or `finally` block have not recovered.
    const paths = new Set([...ids].flatMap(id => [...(this.#failures.get(id)?.paths ?? [])]))
    for (const { handles, path } of unsettled.values())
      if (handles !== undefined && paths.has(path)) ids.add(handles)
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
