/** Runs asynchronous tasks one at a time, in order. */
export class TaskQueue {
  #last: Promise<unknown> = Promise.resolve()

  run<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(task)
    // The caller gets the outcome. The queue must not retain it.
    const end = (): void => undefined
    this.#last = result.then(end, end)
    return result
  }
}
