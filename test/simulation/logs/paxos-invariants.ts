/** The invariants of Paxos actors after every turn, checked on their live states. */
import { actorId, address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import type { AcceptorState } from '../../../actors/src/paxos/acceptor-state.ts'
import { type Ballot, compareBallots, noBallot, printBallot } from '../../../actors/src/paxos/ballot.ts'

/**
 * [PX2] A promise never goes back, even across restarts. A life after a loss of memory starts again: its old promises
 * to ballots without a majority are lost, and nobody counts its old votes beside the new ones (PX22).
 */
export function promisesNeverGoBack(group: string): (sim: Simulation, node: NodeId) => void {
  const highest = new Map<string, Ballot>()
  return (sim, node) => {
    const state = sim.state(address(node, 'acceptor', group)) as AcceptorState | undefined
    if (state === undefined || !state.votes) return
    const life = `${node} ${state.place.incarnation}`
    const before = highest.get(life) ?? noBallot
    if (state.promise === before) return
    promiseKept(before, state)
    // Other actors learn of a promise only when it is durable.
    const [round, by] = (sim.storage(node).rows(actorId('acceptor', group)).get('promise') ?? []) as unknown[]
    if (round === state.promise.round && by === state.promise.by) highest.set(life, state.promise)
  }
}

/** [PX2] `before`: this acceptor's earlier promise, in the same life of its memory. */
export function promiseKept(before: Ballot, { promise, place }: AcceptorState): void {
  assert(
    compareBallots(promise, before) >= 0,
    `the promise of ${place.node} went back from ${printBallot(before)} to ${printBallot(promise)}`,
  )
}
