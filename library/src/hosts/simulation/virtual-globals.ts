/**
 * The clock, timers and randomness of a simulated program, in place of those of the process. Only the program sees them,
 * and everything that it starts. Other code in the process, such as the test runner, keeps the real ones.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import promises from 'node:timers/promises'
import { preserveInBackground } from '@synod/cluster/client/async-context.ts'
import { VirtualTimer } from './virtual-timer.ts'

export interface VirtualWorld {
  /** Milliseconds since the program began. */
  nowMs(): number
  /** Milliseconds since 1970. */
  dateMs(): number
  /** Uniform in [0, 1). */
  random(): number
  sleep(ms: number): Promise<void>
  /** A callback has thrown. In a process, nobody could catch that. */
  failed(error: unknown): void
}

const worlds = new AsyncLocalStorage<VirtualWorld>()
preserveInBackground(worlds)
/** How many simulations run. */
let running = 0
let restore = () => {}

/** Replaces the globals until the simulation ends. It does not wait for the programs, because a failure can leave them pending. */
export async function withVirtualGlobals<T>(simulation: () => Promise<T>): Promise<T> {
  if (running++ === 0) restore = replaceAll()
  try {
    return await simulation()
  } finally {
    if (--running === 0) restore()
  }
}

/** Runs a program that sees the clock, timers and randomness of this world. Call it inside `withVirtualGlobals`. */
export async function within<T>(world: VirtualWorld, program: () => Promise<T>): Promise<T> {
  return await worlds.run(world, program)
}

type Virtual = (world: VirtualWorld, ...args: never[]) => unknown

const timers: Readonly<Record<string, Virtual>> = {
  setTimeout: (world, run: () => void, ms?: number, ...args: []) =>
    new VirtualTimer(world, () => run(...args), Math.max(1, ms ?? 1), false),
  setInterval: (world, run: () => void, ms?: number, ...args: []) =>
    new VirtualTimer(world, () => run(...args), Math.max(1, ms ?? 1), true),
  setImmediate: (world, run: () => void, ...args: []) =>
    new VirtualTimer(world, () => run(...args), 0, false),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
}

function microtask(world: VirtualWorld, run: () => void, ...args: []): void {
  Promise.resolve()
    .then(() => run(...args))
    .catch(error => world.failed(error))
}

function clear(_world: VirtualWorld, timer: unknown): void {
  if (timer instanceof VirtualTimer) timer.close()
}

interface Abortable {
  readonly signal?: AbortSignal
}

/** Of `node:timers/promises`. */
const awaited: Readonly<Record<string, Virtual>> = {
  setTimeout: (world, ms?: number, value?: unknown, options?: Abortable) =>
    later(world, Math.max(1, ms ?? 1), value, options),
  setImmediate: (world, value?: unknown, options?: Abortable) => later(world, 0, value, options),
  async *setInterval(world, ms?: number, value?: unknown, options?: Abortable) {
    for (;;) yield await later(world, Math.max(1, ms ?? 1), value, options)
  },
}

function later(
  world: VirtualWorld,
  ms: number,
  value: unknown,
  { signal }: Abortable = {},
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason)
    if (signal?.aborted === true) return abort()
    signal?.addEventListener('abort', abort, { once: true })
    void world.sleep(ms).then(() => resolve(value))
  })
}

function timeoutSignal(world: VirtualWorld, ms: number): AbortSignal {
  const controller = new AbortController()
  void world
    .sleep(ms)
    .then(() => controller.abort(new DOMException(`timed out after ${ms} ms`, 'TimeoutError')))
  return controller.signal
}

const named = { randomUUID: uuid }

function uuid(world: VirtualWorld): string {
  const digits = (count: number) =>
    Array.from({ length: count }, () => Math.floor(world.random() * 16).toString(16)).join('')
  return `${digits(8)}-${digits(4)}-4${digits(3)}-a${digits(3)}-${digits(12)}`
}

/** Returns the function that puts everything back. */
function replaceAll(): () => void {
  const restores = [
    ...replace(globalThis, timers),
    // [AP117] The fake timers of a test runner would hold these callbacks back.
    ...('clock' in queueMicrotask ? replace(globalThis, { queueMicrotask: microtask }) : []),
    ...('clock' in process.nextTick ? replace(process, { nextTick: microtask }) : []),
    ...replace(promises, awaited),
    ...replace(performance, { now: world => world.nowMs() }),
    ...replace(AbortSignal, { timeout: timeoutSignal }),
    ...replace(Math, { random: world => world.random() }),
    ...replace(globalThis.crypto, named),
    ...replace(crypto, named),
    define(globalThis, 'Date', virtualDate(Date)),
  ]
  // Modules that have imported these functions by name get the new ones, too.
  syncBuiltinESMExports()
  return () => {
    for (const restore of restores) restore()
    // In Node 22, an enabled storage slows down every promise of the process.
    worlds.disable()
    syncBuiltinESMExports()
  }
}

function replace(owner: object, functions: Readonly<Record<string, Virtual>>): (() => void)[] {
  return Object.entries(functions).map(([name, virtual]) => {
    const genuine = Reflect.get(owner, name) as (...args: unknown[]) => unknown
    function either(this: unknown, ...args: unknown[]): unknown {
      const world = worlds.getStore()
      return world === undefined ? genuine.apply(this, args) : virtual(world, ...(args as never[]))
    }
    // `util.promisify` finds a property there.
    return define(owner, name, Object.defineProperties(either, Object.getOwnPropertyDescriptors(genuine)))
  })
}

function define(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  Object.defineProperty(owner, name, { configurable: true, enumerable: true, writable: true, value })
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Object.defineProperty(owner, name, before)
  }
}

function virtualDate(genuine: DateConstructor): DateConstructor {
  const now = () => worlds.getStore()?.dateMs() ?? genuine.now()
  return new Proxy(genuine, {
    apply: () => new genuine(now()).toString(),
    construct: (date, args, target) => Reflect.construct(date, args.length === 0 ? [now()] : args, target),
    get: (date, name) => (name === 'now' ? now : Reflect.get(date, name)),
  })
}
