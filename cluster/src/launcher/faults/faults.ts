/**
 * Faults of the real cluster. The launcher does the things that a node cannot do to itself (kill, pause, resume,
 * restart), and sends message rules to the nodes. It remembers the rules, so that a restarted node gets them again.
 */
import type { FaultRequest } from '../../node/admin/faults.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import type { NodeProcess, Note } from '../node-process.ts'
import { describeFault } from './describe-fault.ts'
import type { FaultOrder } from './fault-requests.ts'
import { defined, known, type Names, type Placed, placedRules, type RuleOrder } from './placed-rules.ts'

export interface ActiveFault {
  readonly id: string
  readonly order: FaultOrder
  readonly text: string
  /** In Unix milliseconds. */
  readonly sinceMs: number
}
interface Active extends ActiveFault {
  readonly placed: readonly Placed[]
  readonly endsAt: number
}

/** Sends rules to a node. */
export interface RulePort {
  add(node: NodeProcess, rule: FaultRequest): Promise<void>
  remove(node: NodeProcess, rule: string): Promise<void>
  /** Its rules are these and no others. */
  replace(node: NodeProcess, rules: readonly FaultRequest[]): Promise<void>
}

const askAgainMs = 1_000
/** With the time that a node has for its answer, they take a minute or two. */
const maxTries = 30

export class Faults {
  readonly #nodes: readonly NodeProcess[]
  readonly #port: RulePort
  readonly #note: Note
  readonly #groups: readonly string[]
  readonly #active = new Map<string, Active>()
  /** The last unfinished `restore` of each node. It ends those before it. */
  readonly #restores = new Map<string, symbol>()
  #count = 0

  constructor(
    nodes: readonly NodeProcess[],
    groups: readonly string[],
    port: RulePort,
    note: Note = () => undefined,
  ) {
    this.#groups = groups
    this.#nodes = nodes
    this.#port = port
    this.#note = note
    for (const node of nodes) node.firstFaults = () => this.#rulesFor(node).map(({ rule }) => rule)
  }

  /** Nodes may join. */
  get #names(): Names {
    return { nodes: this.#nodes.map(node => node.spec.id), groups: this.#groups }
  }

  list(): ActiveFault[] {
    this.#forgetEnded()
    const processes = this.#nodes
      .filter(node => node.state === 'paused' || node.state === 'killed')
      .map(node => {
        const kind = node.state === 'paused' ? 'pause' : 'kill'
        const order: FaultOrder = { kind, node: node.spec.id }
        return {
          id: `${kind}-${node.spec.id}`,
          order,
          text: describeFault(order),
          sinceMs: node.status().sinceMs ?? 0,
        }
      })
    const rules = [...this.#active.values()].map(({ id, order, text, sinceMs }) => ({
      id,
      order,
      text,
      sinceMs,
    }))
    return [...processes, ...rules]
  }

  /** The active rules. That of a slow disk applies to the messages from its node, which wait for the disk. */
  rules(): FaultRequest[] {
    this.#forgetEnded()
    return [...this.#active.values()].flatMap(({ placed }) =>
      placed.map(({ node, rule }) =>
        rule.action === 'slow-disk' ? { ...rule, action: 'delay', from: node } : rule,
      ),
    )
  }

  /** Whether the node may still have outdated rules. */
  isUpdating(node: string): boolean {
    return this.#restores.has(node)
  }

  /** Throws `Failure` if the order names an unknown node, or does not fit the node's state. */
  async cause(order: FaultOrder): Promise<void> {
    switch (order.kind) {
      case 'kill':
        this.#node(order.node).kill()
        return
      case 'pause':
        return this.#must(this.#node(order.node).pause(), order)
      case 'resume':
        return this.#must(this.#node(order.node).resume(), order)
      case 'restart':
        return restart(this.#node(order.node))
      case 'heal':
        return this.#end(fault => fault.order.kind === 'partition')
      case 'end':
        return this.#endOne(order.fault)
      default:
        return this.#place(order)
    }
  }

  /** Undoes all faults: removes rules, resumes paused nodes and starts killed ones. */
  async reset(): Promise<void> {
    for (const node of this.#nodes) node.resume()
    try {
      await this.#end(() => true)
    } finally {
      // Only now: until its rule was gone, a crash could still kill a node.
      for (const node of this.#nodes) if (node.state === 'killed') node.start()
    }
  }

  /**
   * Called for a node that may have old rules. It may be too busy to answer, so it is asked again. Rejects if it never
   * answers, although it runs.
   */
  async restore(node: NodeProcess): Promise<void> {
    const { id } = node.spec
    const own = Symbol(id)
    this.#restores.set(id, own)
    try {
      for (let tries = 1; ; tries++) {
        try {
          return await this.#giveRules(node)
        } catch (error) {
          if (tries === maxTries) throw error
        }
        await new Promise(resolve => setTimeout(resolve, askAgainMs))
        // A node that is down gets its rules when it is ready again, from a later call.
        if ((node.state !== 'ready' && node.state !== 'starting') || this.#restores.get(id) !== own) return
      }
    } finally {
      if (this.#restores.get(id) === own) this.#restores.delete(id)
    }
  }

  async #giveRules(node: NodeProcess): Promise<void> {
    const given = this.#rulesFor(node)
    await this.#port.replace(
      node,
      given.map(({ rule }) => rule),
    )
    // Meanwhile, faults may have ended or begun.
    for (const { fault, rule } of given) {
      if (!this.#active.has(fault)) await this.#port.remove(node, rule.id)
    }
    for (const { fault, rule } of this.#rulesFor(node)) {
      if (!given.some(one => one.fault === fault)) await this.#port.add(node, rule)
    }
  }

  /** The rules that a node must have now, with the ids of their faults. */
  #rulesFor({ spec }: NodeProcess): readonly { readonly fault: string; readonly rule: FaultRequest }[] {
    this.#forgetEnded()
    return [...this.#active.values()].flatMap(({ id, placed, endsAt }) =>
      placed
        .filter(({ node }) => node === spec.id)
        .map(({ rule }) => ({ fault: id, rule: remaining(rule, endsAt) })),
    )
  }

  /** Called for a node without a process. If a crash at a step has killed it, that fault is over. */
  died(node: NodeProcess): void {
    const fault = this.#active.get(node.crash ?? '')
    if (fault?.order.kind !== 'crash') return
    const { id, text, order } = fault
    this.#active.delete(id)
    this.#note('fault over', { id, text, ...defined(order), happened: true })
    // A node that is being stopped stays down.
    if (order.restart && node.state === 'killed') node.start()
  }

  async #place(order: RuleOrder): Promise<void> {
    const id = `${order.kind}-${this.#count + 1}`
    const placed = placedRules(id, order, this.#names)
    this.#count += 1
    const lastsMs = 'durationMs' in order ? order.durationMs : undefined
    const endsAt = lastsMs === undefined ? Number.POSITIVE_INFINITY : performance.now() + lastsMs
    const text = describeFault(order)
    this.#active.set(id, { id, order, text, sinceMs: Date.now(), placed, endsAt })
    this.#note('fault', { id, text, ...defined(order) })
    await this.#each(placed, (node, { rule }) => this.#port.add(node, rule))
  }

  async #endOne(id: string): Promise<void> {
    const active = this.list()
    const fault = active.find(one => one.id === id)
    if (fault === undefined) {
      const others = active.length === 0 ? 'none' : active.map(one => one.id).join(', ')
      throw new Failure(`there is no fault ${id}; active: ${others}`, exitCode.usage)
    }
    if (fault.order.kind === 'kill') this.#node(fault.order.node).start()
    else if (fault.order.kind === 'pause') this.#node(fault.order.node).resume()
    else await this.#end(one => one.id === id)
  }

  /** If a node does not answer, its fault stays in the list, so that it can be ended again. */
  async #end(which: (fault: Active) => boolean): Promise<void> {
    this.#forgetEnded()
    const ended = [...this.#active.values()].filter(which)
    // Before the nodes are asked, so that none gets the rules again if it starts meanwhile.
    for (const { id } of ended) this.#active.delete(id)
    const removals = await Promise.allSettled(ended.map(fault => this.#remove(fault)))
    const failed = removals.find(one => one.status === 'rejected')
    if (failed !== undefined) throw failed.reason
  }

  async #remove(fault: Active): Promise<void> {
    const { id, text, order, placed } = fault
    try {
      await this.#each(placed, async (node, { rule }) => {
        await this.#port.remove(node, rule.id).catch(error => {
          if (node.state === 'ready') throw error
        })
      })
    } catch (error) {
      this.#active.set(id, fault)
      throw error
    }
    this.#note('fault over', { id, text, ...defined(order) })
  }

  /**
   * A node that is down gets its rules when it starts, and a paused one when it resumes. A node that is starting may
   * wait for others that a fault keeps away, so it gets all its rules again as soon as it answers.
   */
  async #each(
    placed: readonly Placed[],
    tell: (node: NodeProcess, placed: Placed) => Promise<void>,
  ): Promise<void> {
    await Promise.all(
      placed.map(async one => {
        const node = this.#node(one.node)
        if (node.state === 'ready') await tell(node, one)
        // It gets them once more when it is ready, which also reports a failure.
        if (node.state === 'starting') void this.restore(node).catch(() => undefined)
      }),
    )
  }

  #node(id: string): NodeProcess {
    known('node', id, this.#names.nodes)
    return this.#nodes.find(one => one.spec.id === id) as NodeProcess
  }

  #must(done: boolean, order: { readonly kind: string; readonly node: string }): void {
    if (!done) throw new Failure(`cannot ${order.kind} ${order.node}: it is ${this.#node(order.node).state}`)
  }

  #forgetEnded(): void {
    for (const { id, endsAt } of this.#active.values()) {
      if (endsAt <= performance.now()) this.#active.delete(id)
    }
  }
}

const stopWithinMs = 5000

/** Starts a node that is down. A running node is stopped first. */
async function restart(node: NodeProcess): Promise<void> {
  await node.stop(stopWithinMs, 'restarted by a fault')
  node.start()
}

function remaining(rule: FaultRequest, endsAt: number): FaultRequest {
  if (endsAt === Number.POSITIVE_INFINITY || rule.action === 'crash') return rule
  return { ...rule, durationMs: Math.max(1, endsAt - performance.now()) }
}
