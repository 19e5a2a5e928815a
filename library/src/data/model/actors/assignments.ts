/** [AP81] Detects assignments that leave a state equal to what it was. */
import { Counter } from './counter.ts'
import { isField } from './field-values.ts'

/** A registered symbol, because another copy of the library may have defined the method. */
const observer = Symbol.for('synod.onAssign')

/** Counts as an assignment to the state of a running method, which may have no field to assign. */
export function reportAssignment(state: object): void {
  Reflect.get(state, observer)?.()
}

/**
 * Runs `body`, and calls `onAssign` whenever it assigns to an existing field of `state`, at any depth. It uses temporary
 * accessors, because `structuredClone` rejects a `Proxy`.
 */
export function observeAssignments<Result>(state: object, onAssign: () => void, body: () => Result): Result {
  const restores: (() => void)[] = []
  const observe = (owner: object): void => {
    for (let [name, value] of Object.entries(owner)) {
      if (value instanceof Counter) continue
      if (typeof value === 'object' && value !== null && !isField(value)) observe(value)
      const get = (): unknown => value
      const set = (next: unknown): void => {
        value = next
        onAssign()
      }
      Object.defineProperty(owner, name, { get, set })
      restores.push(() => {
        if (Object.getOwnPropertyDescriptor(owner, name)?.get !== get) onAssign()
        else Reflect.defineProperty(owner, name, { value, writable: true })
      })
    }
  }
  observe(state)
  Object.defineProperty(state, observer, { value: onAssign, configurable: true })
  try {
    return body()
  } finally {
    Reflect.deleteProperty(state, observer)
    for (const restore of restores) restore()
  }
}
