/**
 * Takes away nodes' memory: the whole disk, all rows since a copy of its folder, or a single bit. The store reports a
 * damaged bit at the next start, and an operator then replaces the disk. At most a minority of each group is without
 * memory at once, and only when the others can testify that something is forgotten. The amnesia rule survives this,
 * however long a node stays away, and whatever its witnesses lose and learn again meanwhile. A node that lost its
 * memory must be told so before its actors run.
 */
import type { GroupConfig } from '@synod/actors'
import { assert, type NodeId } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import { votes } from './group-status.ts'
import type { Run } from './suite.ts'

export const memoryFaults = ['wipe', 'rollback', 'damage'] as const
type MemoryFault = (typeof memoryFaults)[number]

/** Tries at random times until `untilMs`, a few times at most. */
export function loseMemory(run: Run, groups: readonly Voting[], untilMs: number, hasVote = votes): void {
  new Amnesia(run, groups, untilMs, hasVote).begin()
}

type Voting = Pick<GroupConfig, 'group' | 'members'>

class Amnesia {
  readonly #run: Run
  readonly #sim: Simulation
  readonly #random: Random
  readonly #groups: readonly Voting[]
  /** Whether a member has its memory, or has recovered. */
  readonly #hasVote: typeof votes
  readonly #untilMs: number
  readonly #kinds: readonly MemoryFault[]
  readonly #copies = new Map<NodeId, ReturnType<Simulation['storage']>>()
  /** Nodes that lost their memory and have not yet recovered in all their groups. */
  readonly #lost = new Set<NodeId>()
  /** For each node that is away without its memory, the witnesses that have lost theirs since. */
  readonly #forgetful = new Map<NodeId, Set<NodeId>>()
  /** The incarnation that must not continue. */
  readonly #over = new Map<NodeId, string>()
  #left: number

  constructor(run: Run, groups: readonly Voting[], untilMs: number, hasVote: typeof votes) {
    this.#run = run
    this.#sim = run.sim
    this.#random = run.random.fork('amnesia')
    this.#groups = groups
    this.#hasVote = hasVote
    this.#untilMs = untilMs
    this.#kinds = memoryFaults.filter(kind => run.has(kind))
    this.#left = this.#random.integer(1, 6)
  }

  begin(): void {
    if (this.#kinds.length === 0) return
    this.#sim.check((sim, node) => this.#isTold(sim, node))
    this.#sim.after(this.#random.between(100, 1500), () => this.#again())
  }

  #again(): void {
    const sim = this.#sim
    if (this.#left === 0 || sim.now > this.#untilMs) return
    const node = this.#random.pick(sim.nodes)
    const kind = this.#random.pick(this.#kinds)
    if (this.#copies.size === 0) for (const one of sim.nodes) this.#copies.set(one, sim.storage(one).copy())
    for (const one of this.#lost) if (this.#remembers(one)) this.#lost.delete(one)
    const from = kind === 'rollback' ? (this.#copies.get(node)?.turn() ?? 0) : 0
    if (sim.status(node) === 'running' && this.#mayLose(node) && this.#allTestify(node, from)) {
      this.#left -= 1
      for (const away of this.#lost) if (sim.status(away) === 'down') this.#forgets(node, away)
      this.#lost.add(node)
      if (this.#lost.size > 1) this.#run.reached('two without memory at once')
      this.#take(node, kind)
    }
    sim.after(this.#random.between(50, 800), () => this.#again())
  }

  #take(node: NodeId, kind: MemoryFault): void {
    const sim = this.#sim
    const copy = kind === 'rollback' ? this.#copies.get(node) : undefined
    this.#copies.delete(node)
    if (kind === 'damage') {
      sim.crash(node)
      this.#flip(node)
      this.#restartAndMend(node)
      return
    }
    this.#ends(node)
    sim.crash(node, copy === undefined ? { wipe: true } : { rollback: copy.copy() })
    this.#run.reached(copy === undefined ? 'wipe' : 'rollback')
    // A long absence gives the others time to lose their memory and to recover, one after the other.
    const isLong = this.#lost.size === 1 && this.#random.chance(0.5)
    sim.after(isLong ? this.#random.between(1000, 5000) : this.#random.between(1, 500), () =>
      this.#return(node),
    )
  }

  /** The witness forgets what it saw of the node that is away. */
  #forgets(witness: NodeId, away: NodeId): void {
    this.#run.reached('a witness loses its memory')
    const witnesses = this.#forgetful.get(away) ?? new Set()
    this.#forgetful.set(away, witnesses.add(witness))
  }

  /** If enough witnesses have lost their memory to form the needed number, the node asks these first. */
  #return(node: NodeId): void {
    const sim = this.#sim
    // After the faults all nodes are up again. A node that is down then is down on purpose.
    if (sim.status(node) !== 'down' || sim.now > this.#untilMs) return
    const witnesses = this.#forgetful.get(node) ?? new Set()
    this.#forgetful.delete(node)
    const others = sim.nodes.filter(one => one !== node && !witnesses.has(one))
    if (witnesses.size >= Math.floor(sim.nodes.length / 2)) {
      this.#run.reached('asks only who lost its memory')
      sim.partition([node], others)
      sim.after(500, () => {
        for (const one of others) {
          sim.mend(node, one)
          sim.mend(one, node)
        }
      })
    }
    sim.restart(node)
  }

  #flip(node: NodeId): void {
    const storage = this.#sim.storage(node)
    const actors = [...storage.actors()]
    // A node that has just lost everything has nothing to damage yet.
    if (actors.length === 0) return
    const actor = this.#random.pick(actors)
    const keys = [...storage.rows(actor).entries()].map(([key]) => key)
    if (keys.length > 0) this.#sim.flipBit(node, actor, this.#random.pick(keys))
  }

  /** An operator notices a refused start some time later. */
  #restartAndMend(node: NodeId): void {
    const sim = this.#sim
    sim.after(this.#random.between(1, 500), () => {
      if (!sim.damaged(node)) sim.restart(node)
      else {
        this.#ends(node)
        sim.crash(node, { wipe: true })
        this.#run.reached('wipe')
        sim.restart(node)
      }
      if (sim.status(node) !== 'running') this.#restartAndMend(node)
    })
  }

  #remembers(node: NodeId): boolean {
    return this.#groups.every(
      ({ group, members }) => !members.includes(node) || this.#hasVote(this.#sim, node, group),
    )
  }

  /** The disk is empty, or holds the data of an earlier life. */
  #isForgetful(node: NodeId): boolean {
    const identity = this.#sim.storage(node).identity()
    return identity === undefined || identity.incarnation === this.#over.get(node)
  }

  /** Called just before the disk is replaced. */
  #ends(node: NodeId): void {
    const incarnation = this.#sim.storage(node).identity()?.incarnation
    if (incarnation !== undefined) this.#over.set(node, incarnation)
  }

  /** [AM4] The node must know it in its first turn, whichever majority it asked. */
  #isTold(sim: Simulation, node: NodeId): void {
    const over = this.#over.get(node)
    const identity = sim.storage(node).identity()
    if (over === undefined || identity === undefined) return
    const { incarnation, amnesiac } = identity
    assert(incarnation !== over, `${node} lost its memory and goes on as ${incarnation}`)
    assert(amnesiac, `${node} lost its memory and begins as ${incarnation}, as if it had never been`)
  }

  #mayLose(node: NodeId): boolean {
    return this.#groups.every(({ members }) => {
      const lost = members.filter(one => one === node || this.#lost.has(one)).length
      return !members.includes(node) || lost <= Math.floor((members.length - 1) / 2)
    })
  }

  /**
   * The testimony must be durable, so that a witness that crashes meanwhile still knows. A witness that is down without
   * its own memory will ask the others. One that is asking now might have asked before this turn (membership/SPEC.md,
   * P).
   */
  #allTestify(node: NodeId, turn: number): boolean {
    const sim = this.#sim
    return sim.nodes.every(witness => {
      if (witness === node || (sim.status(witness) === 'down' && this.#isForgetful(witness))) return true
      return sim.hasSeen(witness, node, turn)
    })
  }
}

/** Whether the node runs, and has never lost durable state. */
export function hasIntactDisk(sim: Run['sim'], node: NodeId): boolean {
  return sim.status(node) === 'running' && sim.storage(node).identity()?.amnesiac === false
}
