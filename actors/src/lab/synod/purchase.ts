/**
 * Synod’s own two-phase commit, as a cluster runs it, and no model of it. Only the groups are small: the shop, the stock
 * and the bank are one machine each. Real groups are several, and go on without one.
 */
import { type AnyActorType, address, nodeId } from '@synod/runtime/protocol'
import { replica } from '../../replica/replica.ts'
import type { ReplicaState } from '../../replica/state.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { StoreReader } from '../../replicated/store/store.ts'
import { groupActors } from '../../replications.ts'
import { shardMachine } from '../../transactions/machine.ts'
import { table } from '../../transactions/rows.ts'

const machines = ['shop', 'stock', 'bank']
const customer = address(nodeId('customer'), 'session', 'customer')
const transaction = 'customer:1'
const machine = shardMachine({ measures: {} }) as unknown as StateMachine

/** `ready`: it keeps its part for the purchase, and only the shop can free it. */
export const ownCommit: AnyActorType = {
  ...replica(machine),
  describe: state => ({ step: stepOf(state as ReplicaState) }),
}

function stepOf({ host }: ReplicaState): string {
  const store = new StoreReader(host.store)
  if (table.prepared(store).has(transaction)) return 'ready'
  if (table.values(store).size > 0) return 'paid'
  const isOver = table.records(store).has(transaction) || table.tombstones(store).has(transaction)
  return isOver ? 'cancelled' : 'new'
}

/** Three groups, and a purchase that changes something in each. `type` may have a bug. */
export function purchase(type: AnyActorType) {
  const groups = machines.map(group => {
    return { group, protocol: 'paxos', members: [nodeId(group)], preferred: nodeId(group) }
  })
  const to = (group: string) => address(nodeId(group), type.type, group)
  const shares = machines.map((group, index) => {
    return {
      group,
      operations: [{ index, operation: { op: 'put', keyspace: group, key: 'paid', value: true } }],
    }
  })
  const submit = { type: 'submit', id: { session: 'customer', sequence: 1 }, shares, epoch: 1 }
  return {
    nodes: groups.map(group => ({
      node: nodeId(group.group),
      actors: groupActors({ group }, machine).map(placed =>
        placed.type.type === type.type ? { ...placed, type } : placed,
      ),
    })),
    // Each group gets its keys.
    prelude: machines.map(group => {
      const shards = [{ shard: `${group}.0`, group, keyspace: group, from: 0, to: 2 ** 32 }]
      const all = Object.fromEntries(groups.map(one => [one.group, one]))
      return {
        from: customer,
        to: to(group),
        message: { type: 'assign', assignment: { epoch: 1, shards, groups: all } },
      }
    }),
    inputs: [
      { from: customer, to: to('shop'), message: { ...submit, firstIncomplete: 0, patienceMs: 3_000 } },
    ],
  }
}
