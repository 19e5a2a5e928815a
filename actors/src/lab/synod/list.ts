/**
 * Synod’s own Paxos, as a cluster runs it, and no model of it. Three machines keep one list. Two of them want to lead, and
 * write something else into its first line.
 */
import { type AnyActorType, nodeId } from '@synod/runtime/protocol'
import { acceptor } from '../../paxos/acceptor.ts'
import type { AcceptorState } from '../../paxos/acceptor-state.ts'
import { decodeBatch } from '../../replicated/machine-host.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { groupActors } from '../../replications.ts'

const machines = ['first', 'second', 'third']
const machine: StateMachine = { name: 'nothing', apply: () => null }

/** By whom its first line is, with a question mark until that is chosen. */
export const ownLog: AnyActorType = {
  ...acceptor,
  describe(state) {
    const { log, vouched } = state as AcceptorState
    const line = log.get(1)
    if (line === undefined) return { step: 'new' }
    const by = machines[decodeBatch(line.value as Uint8Array).wallMs % 10] ?? null
    return { step: vouched > 0 ? by : `${by}?` }
  },
}

/** `type` may have a bug. */
export function list(type: AnyActorType) {
  const members = machines.map(nodeId)
  return {
    nodes: members.map(node => ({
      node,
      actors: groupActors(
        {
          group: { group: 'list', protocol: 'paxos', members, preferred: node },
          tuning: { electionMinMs: 0 },
        },
        machine,
      )
        .filter(placed => placed.type.type !== 'proposer' || node !== 'third')
        .map(placed => (placed.type.type === type.type ? { ...placed, type } : placed)),
    })),
    // Each writes the time on its own clock.
    wallMs: (node: string) => machines.indexOf(node),
    inputs: [],
  }
}
