/**
 * Runs a workflow's function until it blocks, and observes its promises meanwhile. JavaScript does not notify a promise that
 * has lost a race, and `Promise.all` discards all errors but the first. The engine needs both facts (WF15, WF18), and also
 * the errors that nothing handles (WF19). The hooks are installed only while a function runs.
 */
import { promiseHooks } from 'node:v8'
import { currentWorkflow } from '../calls/nested-calls.ts'
import { failedStepsIn } from '../model/sagas/errors.ts'
import { type Combinator, callingCombinator } from './call-stack.ts'
import { disconnect, type LoopGuard } from './loop-guard.ts'

type AnyPromise = Promise<unknown>

interface PromiseNode {
  /** The numbers of the activations in which it was created and resolved. */
  readonly createdIn: number
  resolvedIn?: number
  /** The number of `await` expressions and callbacks that receive its outcome. */
  consumers: number
  /** The promises to which its outcome only flows on: results of combinators, and of callbacks without side effects. */
  successors?: PromiseNode[]
  hasLostBefore?: true
  isAwaited?: true
  /** It is the promise of an operation that has succeeded. */
  isFulfilled?: true
  /** Whether the workflow's function has created it. Others may be shared with the rest of the process. */
  isOwn?: true
  /** The function that has created it. */
  combinator?: Combinator
  error?: unknown
  /** The operations whose errors have rejected it. */
  failedSteps?: readonly string[]
}

export class PromiseGraph {
  /** Whether the function has called `Promise.allSettled`. */
  hasAllSettled = false
  readonly #guard: LoopGuard
  readonly #nodes = new WeakMap<AnyPromise, PromiseNode>()
  /** The errors that nothing has subscribed to, with the length of the history when each occurred. */
  readonly #unhandled = new Map<PromiseNode, { readonly error: unknown; readonly position: number }>()
  /** By the result of a combinator: the operations whose errors have reached it. */
  readonly #joinedFailures = new Map<PromiseNode, Set<string>>()
  /** The rejected promises that a combinator awaits, with the length of the history at each rejection. */
  readonly #rejectedBranches = new Map<PromiseNode, number>()
  #resolved: AnyPromise[] = []
  /** The promises of this activation that have no parent. A combinator creates its result just before it subscribes. */
  #roots: PromiseNode[] = []
  #latest: { readonly promise: AnyPromise; readonly parent: PromiseNode | undefined } | undefined
  #activation = 0
  #position = 0

  constructor(guard: LoopGuard) {
    this.#guard = guard
  }

  /** Call it from a microtask. Resolves when the function has blocked. */
  async activate(position: number, resume: () => void): Promise<void> {
    this.#position = position
    const blocked = untilBlocked()
    resume()
    await blocked
    this.#activation += 1
  }

  /** The errors since a position in the history that are still unhandled. */
  unhandledErrors(since = 0): unknown[] {
    return [...this.#unhandled.values()].flatMap(({ error, position }) => (position >= since ? [error] : []))
  }

  /** The errors since a position in the history that `Promise.all` has ignored, because it had already thrown another. */
  discardedErrors(since: number): unknown[] {
    return [...this.#rejectedBranches].flatMap(([{ error, consumers, successors }, position]) =>
      position >= since &&
      consumers === 0 &&
      successors?.every(next => next.combinator === 'all' && next.error !== error)
        ? [error]
        : [],
    )
  }

  /** Each set has the failed operations among the inputs of one combinator. */
  get joinedFailures(): Iterable<ReadonlySet<string>> {
    return this.#joinedFailures.values()
  }

  /** Whether the outcome of a promise could only reach races that are already decided. */
  hasLostRace(promise: AnyPromise): boolean {
    const node = this.#nodeOf(promise)
    return hasLost(node, node.createdIn)
  }

  /** Whether the function has awaited or raced a promise again, after it had lost a race. */
  isAwaitedAgain(promise: AnyPromise): boolean {
    const isAgain = (node: PromiseNode): boolean =>
      node.hasLostBefore ?? node.successors?.some(isAgain) ?? false
    return isAgain(this.#nodeOf(promise))
  }

  onInit(promise: AnyPromise, parent: AnyPromise | undefined, hook: typeof onInit): void {
    const input = parent && this.#nodeOf(parent)
    this.#nodeOf(promise).isOwn = true
    if (this.#guard.isStopped) {
      disconnect(promise)
      if (input?.isOwn) disconnect(parent as AnyPromise)
    } else if (input?.isAwaited && input.resolvedIn !== undefined) {
      // The rest takes a stack trace, which would make a long finite loop look endless. It concerns no fulfilled promise.
      const isLoop = this.#guard.onAwaitedAgain()
      if (isLoop && input.isFulfilled) return
    }
    if (input !== undefined) input.isAwaited = true
    // A combinator creates its result after its inputs. So the usual `await ctx.step()` needs no stack trace.
    const combinator = input && parent !== this.#latest?.promise ? callingCombinator(hook) : undefined
    const result = combinator && this.#roots.findLast(({ resolvedIn }) => resolvedIn === undefined)
    this.hasAllSettled ||= combinator === 'allSettled'
    this.#latest = { promise, parent: result ? undefined : input }
    if (input === undefined) return void this.#roots.push(this.#nodeOf(promise))
    this.#unhandled.delete(input)
    if (input.successors?.slice(-1).some(isDeadEnd)) input.hasLostBefore = true
    if (result === undefined) input.consumers += 1
    else this.#link(input, Object.assign(result, { combinator }))
  }

  onFulfilled(operation: AnyPromise): void {
    this.#nodeOf(operation).isFulfilled = true
  }

  /** `derived` is the result of a `then` whose callback only converts the value. */
  onMapped(promise: AnyPromise, derived: AnyPromise): void {
    const input = this.#nodeOf(promise)
    input.consumers -= 1
    this.#link(input, this.#nodeOf(derived))
  }

  onResolved(promise: AnyPromise): void {
    const node = this.#nodeOf(promise)
    if (node.resolvedIn !== undefined) return
    node.resolvedIn = this.#activation
    this.#resolved.push(promise)
    // For `await 1`, V8 reports the enclosing function's promise as the parent of the wrapper, which is no consumer.
    const parent = promise === this.#latest?.promise ? this.#latest.parent : undefined
    if (parent !== undefined && parent.resolvedIn === undefined) parent.consumers -= 1
  }

  /** The function may await a rejected promise much later. Until then, the rejection must not end the process. */
  onBlocked(): void {
    // A disconnected promise has no working `catch`.
    for (const promise of this.#resolved.splice(0)) {
      const node = this.#nodeOf(promise)
      Promise.prototype.then.call(promise, undefined, error => this.#onRejected(node, error))
    }
    this.#roots = []
    this.#latest = undefined
  }

  #onRejected(node: PromiseNode, error: unknown): void {
    node.error = error
    node.failedSteps = failedStepsIn(error)
    if (node.successors !== undefined) this.#rejectedBranches.set(node, this.#position)
    for (const successor of node.successors ?? []) this.#join(node, successor)
    if (node.consumers > 0 || node.successors !== undefined) return
    this.#unhandled.set(node, { error, position: this.#position })
  }

  #link(input: PromiseNode, successor: PromiseNode): void {
    // A promise that a loop races again must not accumulate the earlier races.
    const { successors = [] } = input
    while (successors.length > 0 && isDeadEnd(successors.at(-1) as PromiseNode)) successors.pop()
    successors.push(successor)
    input.successors = successors
    this.#join(input, successor)
  }

  #join({ failedSteps = [] }: PromiseNode, result: PromiseNode): void {
    for (const step of failedSteps)
      this.#joinedFailures.set(result, (this.#joinedFailures.get(result) ?? new Set<string>()).add(step))
  }

  #nodeOf(promise: AnyPromise): PromiseNode {
    let node = this.#nodes.get(promise)
    if (node === undefined) {
      node = { createdIn: this.#activation, consumers: 0 }
      this.#nodes.set(promise, node)
    }
    return node
  }
}

function isDeadEnd({ combinator, resolvedIn }: PromiseNode): boolean {
  return (combinator === 'race' || combinator === 'any') && resolvedIn !== undefined
}

function hasLost({ consumers, successors }: PromiseNode, createdIn: number): boolean {
  if (consumers > 0 || successors === undefined) return false
  return successors.every(next => (isDeadEnd(next) ? !isPoll(next, createdIn) : hasLost(next, createdIn)))
}

/** `Promise.race([stop, undefined])` tests whether an older promise has settled, so that promise must remain able to. */
function isPoll(race: PromiseNode, inputCreatedIn: number): boolean {
  return race.resolvedIn === race.createdIn && race.createdIn > inputCreatedIn
}

/** An arrow function without assignments or calls, like `value => ({ type: 'signal', value })`. */
function isPureMapping(callback: unknown): boolean {
  const body = /^[\w$\s(){},:]*=>(.*)$/s.exec(String(callback))?.[1]
  return body !== undefined && !/=|\+\+|--|\b(delete|new|throw)\b|[\w$)\]./]\s*[(`]/.test(body)
}

/** Its `constructor` is still `Promise`, so `await` takes the same number of microtasks as for any other promise. */
const mappablePrototype: object = Object.setPrototypeOf(
  {
    // `callingCombinator` recognizes this frame by its name. A minifier keeps the name of a method, but not of a function.
    // biome-ignore lint/suspicious/noThenProperty: this object is the prototype of real promises.
    then(this: AnyPromise, ...callbacks: Parameters<AnyPromise['then']>): AnyPromise {
      const derived = Promise.prototype.then.apply(this, callbacks)
      if (!isPureMapping(callbacks[0])) return derived
      currentGraph()?.onMapped(this, derived)
      return trackMappings(derived)
    },
  },
  Promise.prototype,
)

/** Lets `promise.then(value => ({ value }))` lose a race like the promise itself. */
export function trackMappings<Value>(promise: Promise<Value>): Promise<Value> {
  return Object.setPrototypeOf(promise, mappablePrototype)
}

/** The activations of one tick share the hooks. */
let tick: { readonly graphs: Set<PromiseGraph>; readonly drained: Promise<void> } | undefined

function currentGraph(): PromiseGraph | undefined {
  const graph = (currentWorkflow() as { readonly promises: PromiseGraph } | undefined)?.promises
  if (graph !== undefined) tick?.graphs.add(graph)
  return graph
}

function onInit(promise: AnyPromise, parent: AnyPromise | undefined): void {
  currentGraph()?.onInit(promise, parent, onInit)
}

/** Resolves when no microtasks are left. */
function untilBlocked(): Promise<void> {
  if (tick !== undefined) return tick.drained
  const graphs = new Set<PromiseGraph>()
  const { promise: drained, resolve } = Promise.withResolvers<void>()
  const stop = promiseHooks.createHook({
    init: onInit,
    settled: promise => currentGraph()?.onResolved(promise),
  })
  const finish = (): void => {
    tick = undefined
    stop()
    for (const graph of graphs) graph.onBlocked()
    resolve()
  }
  // A tick that a microtask schedules runs after all microtasks.
  void Promise.resolve().then(() => process.nextTick(finish))
  tick = { graphs, drained }
  return drained
}
