/** A value that components share without a common parent. `subscribe` suits `useSyncExternalStore`. */
export class SharedValue<Value> {
  #value: Value | undefined
  readonly #listeners = new Set<() => void>()

  readonly get = (): Value | undefined => this.#value

  readonly set = (value: Value | undefined): void => {
    if (value === this.#value) return
    this.#value = value
    for (const listener of this.#listeners) listener()
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
