/** Combinators for promises and async iterators that Node.js lacks. */

export function abortable<Result>(
  start: () => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  return new Promise((done, fail) => {
    signal?.throwIfAborted()
    const abort = () => fail(signal?.reason)
    signal?.addEventListener('abort', abort)
    start()
      .finally(() => signal?.removeEventListener('abort', abort))
      .then(done, fail)
  })
}

/** The whole stream again, after its first item was read. */
export async function* prepend<Item>(first: Item, rest: AsyncIterator<Item>): AsyncGenerator<Item> {
  yield first
  yield* { [Symbol.asyncIterator]: () => rest }
}

/** Returns a function that starts each operation when the previous one has ended, even if that one failed. */
export function serialQueue(): <Result>(operation: () => Promise<Result>) => Promise<Result> {
  let last: Promise<unknown> = Promise.resolve()
  return operation => {
    const result = last.then(operation, operation)
    last = result
    return result
  }
}
