/** [CX1, CX2] Controls the `AsyncLocalStorage` context in which queued and background work runs. */
import { type AsyncLocalStorage, AsyncResource } from 'node:async_hooks'

/** The values of all storages at one point of a program. */
export type AsyncContext = Pick<AsyncResource, 'runInAsyncScope'>

class ContextResource extends AsyncResource {
  /** Leak detectors such as Jest's otherwise report the resource as an open handle. */
  hasRef(): boolean {
    return false
  }
}

export function currentContext(): AsyncContext {
  return new ContextResource('synod')
}

/** The descriptions of the symbols under which a resource holds its context in different versions of Node.js. */
const contextFields: readonly (string | undefined)[] = [
  'context_frame',
  'kResourceStore',
  'kAsyncLocalStorageContext',
]

/**
 * Node.js has no API that leaves all storages. The context in which this module loads is usually empty, but a framework
 * may load it during a request, so its values are removed.
 */
function createEmptyContext(): AsyncContext {
  const resource = currentContext()
  for (const field of Object.getOwnPropertySymbols(resource)) {
    if (contextFields.includes(field.description)) Reflect.set(resource, field, undefined)
  }
  return resource
}

const emptyContext = createEmptyContext()
let preserved: AsyncLocalStorage<unknown> | undefined

/** Exempts the storage of `simulate`, whose virtual clock applies to background work too. */
export function preserveInBackground(storage: AsyncLocalStorage<unknown>): void {
  preserved = storage
}

/** Runs `run`, and everything that it starts, without the values of the application's storages. */
export function inEmptyContext<Result>(run: () => Result): Result {
  const storage = preserved
  const value = storage?.getStore()
  // Use a copy: before Node.js 24, `enterWith` writes to the current resource.
  const context = emptyContext.runInAsyncScope(currentContext)
  return context.runInAsyncScope(
    storage === undefined || value === undefined ? run : () => storage.run(value, run),
  )
}
