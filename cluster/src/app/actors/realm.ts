/** [AP117] Under Jest, `structuredClone` creates objects of the outer realm, which fail a test's `instanceof`. */
import { types } from 'node:util'

const isForeign = Object.getPrototypeOf(structuredClone({})) !== Object.prototype

/** Like `structuredClone`, with the built-in classes of this realm. */
export function cloneInRealm<Value>(value: Value): Value {
  const clone = structuredClone(value)
  if (isForeign) adopt(clone)
  return clone
}

function adopt(value: unknown): void {
  if (typeof value !== 'object' || value === null || value instanceof Object) return
  const local: unknown = Reflect.get(globalThis, Object.getPrototypeOf(value).constructor.name)?.prototype
  // The classes of Node.js, such as `Blob`, are shared between the realms.
  if (!(local === Object.prototype || local instanceof Object)) return
  Object.setPrototypeOf(value, local)
  if (ArrayBuffer.isView(value)) return
  const parts = types.isMap(value) || types.isSet(value) ? [...value.entries()].flat() : Object.values(value)
  for (const part of parts) adopt(part)
}
