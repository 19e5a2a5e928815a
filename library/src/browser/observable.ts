/** A state and its listeners. States that are set in one task reach their listeners together, and so cause one render. */
export class Observable<State> {
  /** With the state that each has seen. */
  readonly listeners = new Map<(state: State) => void, State>()
  readonly #initial: State
  #state: State

  constructor(initial: State) {
    this.#state = this.#initial = initial
  }

  readonly state = (): State => this.#state

  /** The listener also receives the current state, unless that is the initial one. */
  readonly subscribe = (listener: (state: State) => void): (() => void) => {
    const own = (state: State): void => listener(state)
    this.listeners.set(own, this.#initial)
    queueMicrotask(this.notify)
    return () => void this.listeners.delete(own)
  }

  set(state: State): void {
    this.#state = state
    queueMicrotask(this.notify)
  }

  readonly notify = (): void => {
    for (const listener of [...this.listeners.keys()]) {
      const state = this.#state
      if (!this.listeners.has(listener) || this.listeners.get(listener) === state) continue
      this.listeners.set(listener, state)
      try {
        listener(state)
      } catch (error) {
        // It is reported as uncaught, and the other listeners still run.
        queueMicrotask(() => {
          throw error
        })
      }
    }
  }
}
