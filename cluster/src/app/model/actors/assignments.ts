/** [AP81] Detects assignments that leave a state equal to what it was. */
import { Counter } from './counter.ts'
import { isField } from './field-values.ts'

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
  try {
    return body()
  } finally {
    for (const restore of restores) restore()
  }
}
