/** A computation over many rows that pauses often, so that its caller can let others work meanwhile. */
export type Walk<Result> = Generator<undefined, Result, undefined>

/** Goes on to the end at once. */
export function finished<Result>(walk: Walk<Result>): Result {
  for (;;) {
    const step = walk.next()
    if (step.done === true) return step.value
  }
}
