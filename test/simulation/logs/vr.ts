/** Viewstamped Replication in the suite for all logs. */
import { actorId, address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import type { LogState } from '../../../actors/src/vr/log-state.ts'
import { vr as replication } from '../../../actors/src/vr/replication.ts'
import { hasIntactDisk } from '../amnesia.ts'
import { vrBugs } from '../planted/vr.ts'
import { suiteOf } from './suite.ts'

function storedView(sim: Simulation, node: NodeId, group: string): number {
  const row = sim.storage(node).rows(actorId(replication.log, group)).get('view') as number[] | undefined
  return row?.[0] ?? 0
}

function invariants(group: string): (sim: Simulation, node: NodeId) => void {
  const views = new Map<string, number>()
  /** Op-number → the view of the entry that was committed there. */
  const committed = new Map<number, number>()
  return (sim, node) => {
    const state = sim.state(address(node, replication.log, group)) as LogState | undefined
    if (state === undefined || !state.votes) return
    const { view, commit, entries, member } = state
    const life = `${node} ${member.incarnation}`
    assert(view >= (views.get(life) ?? 0), `VR3: the view of ${node} decreased to ${view}`)
    // Other actors learn of a view only when it is durable.
    if (view > (views.get(life) ?? 0)) views.set(life, storedView(sim, node, group))
    for (const voter of state.summaries?.keys() ?? []) {
      if (voter === node || !hasIntactDisk(sim, voter)) continue
      assert(
        storedView(sim, voter, group) >= view,
        `VR30: ${voter} voted for view ${view} before it was durable`,
      )
    }
    const entry = entries.get(commit)
    if (entry === undefined) return
    assert(
      (committed.get(commit) ?? entry.view) === entry.view,
      `VR5: two entries were committed at ${commit}`,
    )
    committed.set(commit, entry.view)
  }
}

export const vr = suiteOf({
  replication,
  invariants,
  goals: ['leads', 'lost the lead', 'hands over', 'acceptor has recovered', 'installed a snapshot'],
  bugs: vrBugs,
})
