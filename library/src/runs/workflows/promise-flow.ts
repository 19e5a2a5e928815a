/** [WF26] The hooks do not show to which async function an `await` belongs. The order of a microtask's promises narrows that down. */
import type { PromiseNode as Node } from './promise-graph.ts'

export type Creation = { readonly node: Node; readonly input: Node | undefined }

/** Of the calls that may be running, of the owners that a job passes on, and of the owners that a search examines. */
const limits = { calls: 64, owners: 8, searches: 200 } as const

/**
 * A pending promise without a parent begins a call of an async function. The next subscription that has no subscriber itself is its
 * first `await`, unless it is a `then`. So the function may own the later ones too, until its promise gets a subscriber.
 */
export function assignOwners(job: Node | undefined, created: readonly Creation[]): void {
  const owners = job === undefined ? [] : ownersWithin(job, created)
  const outer = { owners, promises: [] as Node[], hasAwaited: false }
  let calls: (typeof outer)[] = []
  for (const { node, input } of created) {
    const returned = calls.findIndex(one => one.owners[0] === input)
    // A call that has returned without an `await` may have contained the later ones.
    const mayBeNested = calls[returned]?.hasAwaited === false
    if (returned >= 0) calls = calls.filter((one, at) => at < returned || (at > returned && !one.hasAwaited))
    if (mayBeNested) for (const later of calls.slice(returned)) later.hasAwaited = true
    const at = calls.findLastIndex(one => !one.hasAwaited)
    const call = calls[at] ?? outer
    const isCall = input === undefined && node.sources === undefined
    // If no `await` follows, the enclosing call may have been `Promise.withResolvers`, which starts no functions.
    node.owners = (isCall ? outer : call).owners
    if (isCall && call !== outer) node.callers = call.owners
    call.promises.push(node)
    if (isCall) calls.push({ owners: [node], promises: [], hasAwaited: false })
    if (calls.length > limits.calls) calls.splice(limits.calls / 2, 1)
    if (!input || node.target || node.subscribers) continue
    // A loop can retain 200,000 of these, and `concat` reserves no spare capacity.
    const candidates = call.owners.concat(...calls.slice(at + 1).map(one => one.owners))
    for (const one of call.promises.splice(0)) one.owners = candidates
    call.hasAwaited = true
    node.isAwait = true
  }
}

/** A job is not the code of a function that has returned a promise, or whose result the job subscribes to. */
function ownersWithin(job: Node, created: readonly Creation[]): Node[] {
  const inputs = new Set(created.map(one => one.input))
  // A promise without a parent has a job only to adopt another. It has then proved to be the result of a call.
  if (!job.sources) job.owners = (job.callers ?? []).concat(job.owners ?? [])
  const all = new Set(job.owners)
  const isRuledOut = (one: Node): boolean =>
    (one.isAdopting && !one.sources) ||
    (all.size > 1 ? isAbandoned(one, next => inputs.has(next), 'every') : inputs.has(one))
  for (const one of all) if (isRuledOut(one)) for (const owner of one.owners ?? []) all.add(owner)
  const left = [...all].filter(one => !isRuledOut(one))
  // The promises that were created before this `await` share the array.
  if (job.isAwait) job.owners?.splice(0, Infinity, ...left)
  else job.owners = left.slice()
  // Finished background tasks must not form a chain.
  const isActive = (one: Node): boolean => one.resolvedIn === undefined || one.subscribers !== undefined
  const active = left.some(isActive) ? left.filter(isActive) : left.flatMap(one => one.owners ?? [])
  return job.subscribers ? [job] : active.toSpliced(limits.owners / 2, active.length - limits.owners)
}

/** The handler of a `catch` never sees a signal, so the signal ends there unless the result has a subscriber. */
export function isUnusedCatch({ isCatch, subscribers }: Node): boolean {
  return isCatch === true && subscribers === undefined
}

/** Whether all paths from a promise end in losers. `quantifier`: how many of several possible owners must have lost. */
export function isAbandoned(
  start: Node,
  isLoser: (node: Node) => boolean,
  quantifier: 'some' | 'every',
  known = new Map<Node, boolean>(),
): boolean {
  if (known.has(start)) return known.get(start) === true
  known.set(start, false)
  const nodes = new Set([start])
  let hasLoser = false
  for (const node of nodes) {
    if (isUnusedCatch(node)) continue
    const { target, subscribers = target && [target], settles = node } = node
    const owners = [...new Set(node.owners).add(settles)].filter(one => one !== node)
    const isLost = (owner: Node): boolean => isAbandoned(owner, isLoser, quantifier, known)
    const isOpen = !subscribers && owners.length > 1 && known.size < limits.searches
    if (isLoser(node) || (isOpen && owners[quantifier](isLost))) hasLoser = true
    else if (subscribers || owners.length === 1) for (const next of subscribers ?? owners) nodes.add(next)
    else return false
  }
  known.set(start, hasLoser)
  return hasLoser
}
