/** The Paxos exports of release 0.1.0, called as its programs call them. */
import { acceptor, learner, paxosGroupActors, proposer, replicaAddress } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { answerTo } from '../simulation/checks/replicated-checks.ts'
import { leaderOf } from '../simulation/group-status.ts'
import { type Ask, type Reply, registers } from '../simulation/machines/registers.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const config = { group: { group: 'g', protocol: 'paxos', members: nodes, preferred: nodeId('n1') } }
const machine = registers as never

test.each([
  ['paxosGroupActors', paxosGroupActors(config, machine)],
  ['learner', [acceptor, proposer, learner(machine)].map(type => ({ type, name: 'g', config }))],
])('a group built with %s keeps a write when its leader crashes', (_, actors) => {
  const sim = new Simulation({ seed: 1, nodes })
  for (const node of nodes) for (const actor of actors) sim.place(node, actor)
  /** A new leader rejects requests until it has applied the log. */
  function ask(request: Ask) {
    for (let attempt = 0; attempt < 100; attempt++) {
      const reply = answerTo(sim, replicaAddress(leaderOf(sim, 'g') ?? nodeId('n1'), 'g'), request) as Reply
      if (reply.status !== 'notLeader') return reply
      sim.run(sim.now + 10)
    }
    throw new Error('the leader does not serve requests')
  }
  sim.run(() => leaderOf(sim, 'g') === 'n1')
  ask({ type: 'run', command: { client: 'c', sequence: 1, action: { op: 'put', key: 'a', value: 4711 } } })
  sim.crash('n1')
  sim.run(() => (leaderOf(sim, 'g') ?? 'n1') !== 'n1')
  expect(JSON.stringify(ask({ type: 'read', key: 'a' }))).toContain('4711')
})
