/** [AP117] Under Jest, `structuredClone` creates objects of the outer realm, which fail a test's `instanceof`. */

const isForeign = Object.getPrototypeOf(structuredClone({})) !== Object.prototype

/** Like `structuredClone`, with the built-in classes of this realm. */
export function cloneInRealm<Value>(value: Value): Value {
  const clone = structuredClone(value)
  if (isForeign) adopt(clone)
  return clone
}

function isLocal(value: unknown): boolean {
  return value === Object.prototype || value instanceof Object
}

/** Fake timers replace `Date` with a subclass. */
function builtInPrototype(name: string): unknown {
  let prototype = Reflect.get(globalThis, name)?.prototype
  while (prototype && prototype.constructor.name !== name) prototype = Object.getPrototypeOf(prototype)
  return prototype
}

function adopt(value: unknown): void {
  if (typeof value !== 'object' || value === null || isLocal(value)) return
  const local = builtInPrototype(Object.getPrototypeOf(value).constructor.name)
  // The classes of Node.js, such as `Blob`, are shared between the realms.
  if (!isLocal(local)) return
  Object.setPrototypeOf(value, local as object)
  if (ArrayBuffer.isView(value)) return
  const parts =
    value instanceof Map || value instanceof Set ? [...value.entries()].flat() : Object.values(value)
  for (const part of parts) adopt(part)
}
