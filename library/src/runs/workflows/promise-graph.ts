/**
 * Runs a workflow's function until it blocks, and observes its promises meanwhile. JavaScript does not notify a promise that
 * has lost a race, and `Promise.all` discards all errors but the first. The engine needs both facts (WF15, WF26), and also
 * the errors that nothing handles (WF19). The hooks are installed only while a function runs.
 */
import { promiseHooks } from 'node:v8'
import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import { currentWorkflow } from '../../data/calls/nested-calls.ts'
import { failedStepsIn } from '../journal/errors.ts'
import { type Combinator, callingCombinator } from './combinators.ts'
import { disconnect, type LoopGuard } from './loop-guard.ts'
import { assignOwners, type Creation, isAbandoned, isUnusedCatch } from './promise-flow.ts'

type AnyPromise = Promise<unknown>

/** An activation releases its resolved promises in batches of this size, so that a long loop needs no more memory. */
const batchSize = 10_000

/** Code that runs for an element of `ctx.race`: a function, or a callback between an operation and the race (WF25). */
export interface Branch {
  readonly parent: Branch | undefined
  /** The result of a function's race, or of a callback's `then`. */
  readonly result: PromiseNode
  state: 'racing' | 'lost' | 'released'
}

export interface PromiseNode {
  /** The numbers of the activations in which it was created and resolved. */
  readonly createdIn: number
  resolvedIn?: number
  /** The number of `await` expressions and callbacks that receive its outcome. */
  consumers: number
  /** The promises to which its outcome only flows on: results of combinators, and of callbacks that lead to a race. */
  successors?: PromiseNode[]
  /** The branch that has created it. */
  branch?: Branch
  /** It is the result of a `then` that `ctx.race` awaits, and its callback runs in this branch. */
  callbackBranch?: Branch
  /** Those of its consumers that belong to a branch, and so may lose a race. */
  branchConsumers?: Set<PromiseNode> | undefined
  /** The number of consumers that were removed from that set, because they have lost for good. */
  lostConsumers?: number
  /** While it is pending: its subscription to the promise that its callback has returned. */
  adoption?: PromiseNode | undefined
  /** The IDs of the withdrawn waits that may resume when it gets a subscriber or settles. */
  watchers?: Set<string> | undefined
  /** It is the result of calling `catch` on a `receive`. */
  isCatch?: true
  hasLostBefore?: true
  isFulfilled?: true
  /** Whether the workflow's function has created it. Others may be shared with the rest of the process. */
  isOwn?: true
  /** The function that has created it. */
  combinator?: Combinator
  /** For `ctx.race`: the promises that it derives from. The list is empty for an operation or a constant. */
  sources?: PromiseNode[]
  /** It is the result of `ctx.race`. */
  isDeclared?: true | undefined
  /** It is the result of a `then`, and a successor of its source. */
  isCallback?: true
  /** The callbacks between it and its operations are successors. */
  isTraced?: true
  subscribers?: PromiseNode[] | undefined
  /** It is the subscription of this combinator, or of this promise that adopts another. */
  target?: PromiseNode | undefined
  /** They stand in for subscribers: the functions that may have created it, the one that seems to have, and what its job has settled. */
  owners?: PromiseNode[]
  callers?: PromiseNode[]
  settles?: PromiseNode
  isAwait?: true
  /** False if its next job would adopt another promise, and true after that job. */
  isAdopting?: boolean
  /** It is the subscription of `ctx.race` to a function. */
  isFunction?: boolean
  error?: unknown
  /** The operations whose errors have rejected it. */
  failedSteps?: readonly string[]
}

/** The races that count: those decided `before` the latest activation, those decided by `now`, or also those begun since and `undecided`. */
type Races = 'before' | 'now' | 'undecided'
export type LossTest = (races: Races) => boolean

export class PromiseGraph {
  /** The IDs of the withdrawn waits that may have resumed. */
  readonly woken = new Set<string>()
  /** Whether a callback that leads to a race has requested an operation in the latest activation. */
  hasCallbackRequested = false
  readonly #guard: LoopGuard
  readonly #nodes = new WeakMap<AnyPromise, PromiseNode>()
  /** The errors that nothing has subscribed to, with the length of the history when each occurred. */
  readonly #unhandled = new Map<PromiseNode, { readonly error: unknown; readonly position: number }>()
  /** By the result of a combinator: the operations whose errors have reached it. */
  readonly #joinedFailures = new Map<PromiseNode, Set<string>>()
  /** The rejected promises that a combinator awaits, with the length of the history at each rejection. */
  readonly #rejectedBranches = new Map<PromiseNode, number>()
  /** The promises of the running microtask, and those without a parent. A combinator creates its result just before it subscribes. */
  readonly #job: { readonly created: Creation[]; roots: PromiseNode[] } = { created: [], roots: [] }
  #resolved: AnyPromise[] = []
  #latest: { readonly promise: AnyPromise; readonly parent: PromiseNode | undefined } | undefined
  /** The branch whose function `ctx.race` is calling. */
  #entered: Branch | undefined
  /** The number of promises in this activation. */
  #created = 0
  #activation = 0
  #position = 0

  constructor(guard: LoopGuard) {
    this.#guard = guard
  }

  /** Call it from a microtask, after `untilIdle`. Resolves when the function has blocked. */
  async activate(position: number, resume: () => void): Promise<void> {
    this.#position = position
    this.hasCallbackRequested = false
    this.#guard.counts = {}
    this.#created = 0
    const blocked = untilBlocked()
    resume()
    this.onJobEnded()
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

  /** The branch of the running code. A callback or an `await` continues in the branch that has subscribed. */
  get branch(): Branch | undefined {
    const job = running && this.#nodes.get(running)
    return this.#entered ?? job?.callbackBranch ?? job?.branch
  }

  newBranch(race: AnyPromise): Branch {
    return { parent: this.branch, result: this.#nodeOf(race), state: 'racing' }
  }

  runIn<Result>(branch: Branch, run: () => Result): Result {
    const outer = this.#entered
    this.#entered = branch
    try {
      return run()
    } finally {
      this.#entered = outer
    }
  }

  /**
   * Whether the outcome of a promise could only reach decided races and their losers. `isDeclared`: only those of `ctx.race`.
   * If so, `watcher` is added to `woken` as soon as that may have changed.
   */
  hasLostRace(promise: AnyPromise, isDeclared = false, watcher?: string): boolean {
    const seen: PromiseNode[] = []
    const isLost = hasLost(this.#nodeOf(promise), race => race.isDeclared ?? !isDeclared, seen)
    if (isLost && watcher !== undefined)
      for (const one of seen) one.watchers = (one.watchers ?? new Set()).add(watcher)
    return isLost
  }

  #wake(node: PromiseNode): void {
    if (node.watchers === undefined) return
    for (const watcher of node.watchers) this.woken.add(watcher)
    node.watchers = undefined
  }

  /** [WF26] Tests whether an outcome reaches only the losers of races. A function of `ctx.race` counts only if `isWithdrawn`. */
  lossOf(promise: AnyPromise, isWithdrawn = false, owners: 'some' | 'every' = 'some'): LossTest {
    const since = this.#activation - 1
    const isLoser = (races: Races, { target, settles, isFunction }: PromiseNode): boolean => {
      if (target?.combinator !== 'race' && target?.combinator !== 'any') return false
      if (settles === target || (isFunction && !isWithdrawn)) return false
      if (target.resolvedIn === undefined) return races === 'undecided' && target.createdIn >= since
      return races !== 'before' || target.resolvedIn < since
    }
    return races => isAbandoned(this.#nodeOf(promise), node => isLoser(races, node), owners)
  }

  /** [WF28] Whether its outcome may flow to a combinator that has settled without it. */
  isGivenUp(promise: AnyPromise): boolean {
    const nodes = new Set([this.#nodeOf(promise)])
    for (const { target, subscribers = target && [target], owners = [], resolvedIn } of nodes)
      if (resolvedIn === undefined) for (const next of subscribers ?? owners) nodes.add(next)
    return [...nodes].some(({ combinator, resolvedIn }) => combinator && resolvedIn !== undefined)
  }

  /** Whether the promise may have lost a race before the function awaited or raced it again. */
  isAwaitedAgain(promise: AnyPromise): boolean {
    const isAgain = (node: PromiseNode): boolean =>
      node.hasLostBefore ?? (node.branchConsumers !== undefined || node.successors?.some(isAgain) === true)
    return isAgain(this.#nodeOf(promise))
  }

  onInit(promise: AnyPromise, parent: AnyPromise | undefined, hook: typeof onInit): void {
    const input = parent && this.#nodeOf(parent)
    const node = this.#nodeOf(promise)
    node.isOwn = true
    const { branch } = this
    if (branch !== undefined) node.branch = branch
    this.#created += 1
    if (input?.resolvedIn !== undefined && (input.consumers > 0 || input.successors !== undefined))
      this.#guard.count('repeated awaits of a settled promise')
    if (this.#guard.isStopped) {
      disconnect(promise)
      if (input?.isOwn) disconnect(parent as AnyPromise)
    }
    const { created, roots } = this.#job
    while (created.at(-1)?.node.resolvedIn !== undefined) created.pop()
    created.push({ node, input })
    while (roots.at(-1)?.resolvedIn !== undefined) roots.pop()
    const root = input && this.#mayBeCombined(parent, input) ? roots.at(-1) : undefined
    const combinator = root === undefined || root === input ? undefined : callingCombinator(hook)
    this.#latest = { promise, parent: combinator ? undefined : input }
    if (input === undefined) return void roots.push(Object.assign(node, { isAdopting: false }))
    const job = running && this.#nodes.get(running)
    if (combinator || job?.isAdopting !== undefined) node.target = combinator ? root : job
    this.#unhandled.delete(input)
    this.#wake(input)
    if (input.successors?.slice(-1).some(isDeadEnd)) input.hasLostBefore = true
    const derived = root && combinator ? Object.assign(root, { combinator }) : node
    if (derived.sources === undefined) derived.sources = [input]
    else derived.sources.push(input)
    if (combinator === 'race' || combinator === 'any' || (branch !== undefined && input.branch !== branch))
      this.#linkCallbacks(input)
    if (combinator) return void this.#link(input, derived)
    input.consumers += 1
    if (branch !== undefined) addBranchConsumer(input, node)
    // If a callback returns a promise, the last job of its `then` subscribes to that one.
    if (job !== undefined) job.adoption = node
  }

  onJobEnded(): void {
    const job = running && this.#nodes.get(running)
    // A subscription cannot settle in the microtask that makes it, so these wrap constants.
    const pending = this.#job.created.splice(0).filter(({ node }) => node.resolvedIn === undefined)
    for (const { node, input } of pending) {
      // A result that a loop awaits again must not accumulate subscribers.
      if (input?.resolvedIn !== undefined) input.subscribers?.splice(batchSize)
      if (input && !input.subscribers?.push(node)) input.subscribers = [node]
    }
    this.#job.roots = []
    assignOwners(job, pending)
    if (job !== undefined) job.isAdopting = job.isAdopting !== undefined
  }

  /** Saves stack traces. A combinator creates its result after its inputs, except for those that wrap a constant. */
  #mayBeCombined(promise: AnyPromise | undefined, { isFulfilled, resolvedIn }: PromiseNode): boolean {
    const isLoop = this.#created > batchSize
    return promise === this.#latest?.promise ? resolvedIn !== undefined && !isLoop : !(isFulfilled && isLoop)
  }

  /** The hooks report the same for `catch` and `then`, so the promise of a `receive` records the difference itself. */
  recordCatches(promise: AnyPromise): void {
    const value = (onRejected: () => unknown): AnyPromise => {
      const result = promise.then(undefined, onRejected)
      this.#nodeOf(result).isCatch = true
      return result
    }
    Object.defineProperty(promise, 'catch', { value })
  }

  onRequested(operation: AnyPromise): void {
    this.#nodeOf(operation).sources = []
    if (running && this.#nodes.get(running)?.isCallback) this.hasCallbackRequested = true
  }

  /** Makes the callbacks between a promise and its operations withdrawable. False if it has another source, such as an async function. */
  traceToOperations(promise: AnyPromise): boolean {
    const nodes = new Set([this.#nodeOf(promise)])
    for (const node of nodes) {
      for (const source of node.sources ?? []) nodes.add(source)
      const isCallback = node.sources?.[0] !== undefined && !node.combinator
      this.#linkCallback(node)
      if (!isCallback || node.callbackBranch || node.failedSteps) continue
      node.callbackBranch = { parent: node.branch, result: node, state: 'racing' }
      // The callback may already have returned a promise, which must then lead to operations too.
      const { adoption } = node
      const inner = adoption?.sources?.[0]
      if (adoption === undefined || inner === undefined || inner.resolvedIn !== undefined) continue
      adoption.branch = node.callbackBranch
      addBranchConsumer(inner, adoption)
      nodes.add(inner)
    }
    return [...nodes].every(({ sources }) => sources !== undefined)
  }

  /** `ctx.race` has subscribed to one of its inputs. */
  onRaced(promise: AnyPromise, subscription: AnyPromise, result: AnyPromise): void {
    const input = this.#nodeOf(promise)
    const race = Object.assign(this.#nodeOf(result), { combinator: 'race', isDeclared: true, sources: [] })
    const node = Object.assign(this.#nodeOf(subscription), { target: race, isFunction: !input.sources })
    removeConsumer(input, node)
    if (!input.isFulfilled) this.#link(input, race)
  }

  /** The callbacks of its elements must be able to wait during their cleanup (WF20). */
  onRaceCancelled(result: AnyPromise): void {
    this.#nodeOf(result).isDeclared = undefined
  }

  /** The promise may lose a race, and the operations from which it derives then lose too. */
  #linkCallbacks(start: PromiseNode): void {
    const nodes = [start]
    for (const node of nodes) {
      if (node.isTraced) continue
      node.isTraced = true
      this.#linkCallback(node)
      for (const source of node.sources ?? []) nodes.push(source)
    }
  }

  #linkCallback(node: PromiseNode): void {
    const source = node.sources?.[0]
    if (source === undefined || node.combinator || node.isCallback || source.isFulfilled) return
    node.isCallback = true
    removeConsumer(source, node)
    this.#link(source, node)
  }

  onResolved(promise: AnyPromise): void {
    const node = this.#nodeOf(promise)
    if (running && node.owners && running !== promise) this.#nodeOf(running).settles ??= node
    this.#wake(node)
    node.adoption &&= undefined
    if (node.resolvedIn !== undefined) return
    node.resolvedIn = this.#activation
    if (this.#resolved.push(promise) === batchSize)
      inEmptyContext(() => queueMicrotask(() => this.observeOutcomes()))
    if (promise !== this.#latest?.promise) return
    // It wraps a constant. For `await 1`, V8 reports the enclosing function's promise as its parent, which is no consumer.
    node.sources = []
    const { parent } = this.#latest
    if (parent !== undefined && parent.resolvedIn === undefined) removeConsumer(parent, node)
  }

  /** The function may await a rejected promise much later. Until then, the rejection must not end the process. */
  observeOutcomes(): void {
    // A disconnected promise has no working `catch`.
    for (const promise of this.#resolved.splice(0)) {
      const node = this.#nodeOf(promise)
      // In a loop, the owners of a short-lived promise stand in for its subscribers, which would fill the heap.
      if (this.#created > batchSize && node.createdIn === this.#activation && node.owners)
        node.subscribers &&= undefined
      const onFulfilled = (): void => {
        node.isFulfilled = true
        node.sources &&= []
        release(node)
      }
      Promise.prototype.then.call(promise, onFulfilled, error => this.#onRejected(node, error))
    }
    this.#latest = undefined
  }

  #onRejected(node: PromiseNode, error: unknown): void {
    release(node)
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
    if (successors.length > 0 || input.isCallback)
      this.#guard.count('repeated uses of a pending or failed promise')
    while (successors.length > 0 && isDeadEnd(successors.at(-1) as PromiseNode)) successors.pop()
    // A literal takes a fraction of the memory of an array that has grown.
    input.successors = successors.push(successor) === 1 ? [successor] : successors
    this.#join(input, successor)
  }

  #join({ failedSteps = [] }: PromiseNode, result: PromiseNode): void {
    if (result.combinator === undefined || failedSteps.length === 0) return
    if (!this.#joinedFailures.has(result)) this.#guard.count('repeated uses of a pending or failed promise')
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

/** What a callback has left running after its promise has settled is no longer part of a race. */
function release(node: PromiseNode): void {
  if (node.callbackBranch) node.callbackBranch.state = 'released'
  node.branchConsumers &&= undefined
}

function addBranchConsumer(input: PromiseNode, consumer: PromiseNode): void {
  if (input.isFulfilled || input.failedSteps) return
  input.branchConsumers ??= new Set()
  // A promise that a loop awaits in each of its races must not accumulate the earlier losers.
  for (const earlier of input.branchConsumers) {
    if (earlier.branch?.state !== 'lost' || earlier.consumers > 0 || earlier.successors) break
    input.branchConsumers.delete(earlier)
    input.lostConsumers = (input.lostConsumers ?? 0) + 1
  }
  input.branchConsumers.add(consumer)
}

function removeConsumer(input: PromiseNode, consumer: PromiseNode): void {
  input.consumers -= 1
  input.branchConsumers?.delete(consumer)
}

/** The promises that `hasLost` is examining. A branch may subscribe to its own result, which forms a cycle. */
const examined = new Set<PromiseNode>()

/** Whether all paths from a promise end in lost branches, or in decided races that `counts` accepts. `seen` collects what it reads. */
function hasLost(start: PromiseNode, counts: (race: PromiseNode) => boolean, seen: PromiseNode[]): boolean {
  let node = start
  // A chain of callbacks can be longer than the call stack.
  while (node.consumers === 0 && node.successors?.length === 1 && node.successors[0]?.isCallback) {
    seen.push(node)
    node = node.successors[0]
  }
  const { consumers, successors, branchConsumers, lostConsumers = 0 } = node
  const unused = node.subscribers?.filter(isUnusedCatch) ?? []
  const outside = unused.filter(one => one.branch === undefined).length
  if (consumers > lostConsumers + (branchConsumers?.size ?? 0) + outside) return false
  if (examined.has(node)) return true
  seen.push(node, ...unused)
  const isInLoser = ({ branch }: PromiseNode): boolean => isWithdrawn(branch, seen)
  examined.add(node)
  try {
    if (consumers === unused.length && successors === undefined) return isInLoser(node)
    for (const next of branchConsumers ?? [])
      if (!isUnusedCatch(next) && !(isInLoser(next) && hasLost(next, counts, seen))) return false
    return (successors ?? []).every(next =>
      isDeadEnd(next) ? counts(next) || isInLoser(next) : hasLost(next, counts, seen),
    )
  } finally {
    examined.delete(node)
  }
}

/** If only the result of a branch has lost a race, awaiting that result again resumes the branch. */
function isWithdrawn(branch: Branch | undefined, seen: PromiseNode[]): boolean {
  if (branch === undefined) return false
  const { state, result, parent } = branch
  return (
    state === 'lost' ||
    (state === 'racing' && hasLost(result, race => race.isDeclared === true, seen)) ||
    isWithdrawn(parent, seen)
  )
}

/** The activations of one tick share the hooks. */
let tick: { readonly graphs: Set<PromiseGraph>; readonly drained: Promise<void> } | undefined

/** The promise whose callback or `await` is running. */
let running: AnyPromise | undefined

function currentGraph(): PromiseGraph | undefined {
  const graph = (currentWorkflow() as { readonly promises: PromiseGraph } | undefined)?.promises
  if (graph !== undefined) tick?.graphs.add(graph)
  return graph
}

function onInit(promise: AnyPromise, parent: AnyPromise | undefined): void {
  currentGraph()?.onInit(promise, parent, onInit)
}

/** Resolves after the pending microtasks, so that the host's promises do not run under the hooks (WF27). */
export async function untilIdle(): Promise<void> {
  // Only a tick that a microtask schedules runs after all microtasks.
  await undefined
  await new Promise(resolve => process.nextTick(resolve))
}

/** Resolves when no microtasks are left. */
function untilBlocked(): Promise<void> {
  if (tick !== undefined) return tick.drained
  const graphs = new Set<PromiseGraph>()
  const { promise: drained, resolve } = Promise.withResolvers<void>()
  const stop = promiseHooks.createHook({
    init: onInit,
    before: promise => {
      running = promise
    },
    after: () => {
      currentGraph()?.onJobEnded()
      running = undefined
    },
    settled: promise => currentGraph()?.onResolved(promise),
  })
  const finish = (): void => {
    tick = undefined
    stop()
    for (const graph of graphs) graph.observeOutcomes()
    resolve()
  }
  // A tick that a microtask schedules runs after all microtasks.
  void Promise.resolve().then(() => process.nextTick(finish))
  tick = { graphs, drained }
  return drained
}
