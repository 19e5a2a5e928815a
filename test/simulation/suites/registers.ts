/**
 * Registers on quorums under all faults. With strict quorums they are linearizable, also after lost disks. With weaker
 * ones, a read that misses a write must be found. After the faults all replicas become equal, and forget deleted keys.
 */
import { initialMap, nodeActors } from '@synod/actors'
import { type Address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import { membersOf } from '../../../actors/src/registers/quorum.ts'
import type { ReplicaState } from '../../../actors/src/registers/replica-state.ts'
import type { ReplicaSet } from '../../../actors/src/sharding/shard-map.ts'
import { checkLinearizability } from '../../../cli/src/verify/checkers/linearizability.ts'
import { loseMemory } from '../amnesia.ts'
import { assertLinearizable } from '../checks/linearizable.ts'
import { faultGoals, memoryGoals } from '../goals.ts'
import { registerBugs } from '../planted/registers.ts'
import type { Run, Suite } from '../suite.ts'
import { QuorumClient } from '../workloads/quorum-client.ts'

const keyspace = 'presence'
const set = `${keyspace}.0`

/** Nodes, and the votes for a read and a write. */
const strict = [
  [3, 2, 2],
  [3, 2, 2],
  [3, 1, 3],
  [5, 3, 3],
  [5, 2, 4],
] as const
const weak = [
  [3, 1, 1],
  [3, 1, 2],
  [5, 2, 2],
] as const

function runRegisters(run: Run): void {
  const { random } = run
  const isStrict = random.chance(0.8)
  const [size, read, write] = random.pick<readonly [number, number, number]>(isStrict ? strict : weak)
  const keys = ['a', 'b', 'c', 'd'].slice(0, random.integer(1, 4))
  const faultsMs = random.integer(1500, 6000)
  const tuning = { exchangeMs: random.pick([50, 200, 1000]), forgetMs: random.pick([100, 500, 2000]) }
  Object.assign(run.setup, { size, read, write, keys, faultsMs, tuning })
  const { sim, nodes } = run.simulate(size)
  const members = place(run, nodes, { read, write }, tuning)
  const clients = Array.from({ length: run.clients(random.integer(2, 7)) }, (_, index) => {
    const ports = { sim, random: random.fork(`client ${index}`), keyspace, keys, untilMs: faultsMs + 1000 }
    const client = new QuorumClient({ ...ports, reached: goal => run.reached(goal) }, index + 1)
    sim.at(0, () => client.next())
    return client
  })
  run.setup.mix = run.faults()
  if (random.chance(0.4)) loseMemory(run, [{ group: set, members: nodes }], faultsMs, hasVote)
  sim.run(faultsMs)
  sim.heal()
  sim.run(() => clients.every(client => client.done), { maxMs: 120_000 })
  const history = clients.flatMap(client => client.history)
  if (isStrict) assertLinearizable(history)
  else if (checkLinearizability(history).verdict === 'violated') run.reached('a read missed a write')
  becomeEqual(sim, members)
  run.reached('finished')
}

function place(
  run: Run,
  nodes: readonly NodeId[],
  votes: Pick<ReplicaSet, 'read' | 'write'>,
  tuning: object,
) {
  const layout = { shards: 1, groups: 1, replicas: nodes.length, replication: 'registers', ...votes }
  const map = initialMap({ nodes, keyspaces: { [keyspace]: layout } })
  const bug = registerBugs[run.planted ?? ''] ?? (type => type)
  for (const node of nodes) {
    for (const actor of nodeActors({ node, map })) {
      if (actor.type.type !== 'coordinator' && actor.type.type !== 'quorumReplica') continue
      const config =
        actor.type.type === 'quorumReplica' ? { ...(actor.config as object), tuning } : actor.config
      run.sim.place(node, { ...actor, type: bug(actor.type), config })
    }
  }
  const [config] = map.registers?.[keyspace] ?? []
  assert(config !== undefined, 'the keyspace has a replica set')
  return membersOf(config).map(({ replica }) => replica)
}

function hasVote(sim: Simulation, node: NodeId): boolean {
  const state = sim.state(`${node}/quorumReplica/${set}` as Address) as ReplicaState | undefined
  return state?.isRecovering === false
}

/** Every replica holds the same entries, and no deleted ones. */
function becomeEqual(sim: Simulation, replicas: readonly Address[]): void {
  const pictures = () =>
    replicas.map(replica => {
      const state = sim.state(replica) as ReplicaState | undefined
      if (state === undefined) return 'it does not run'
      const { leaves, deleted } = state
      const entries = leaves.flatMap(leaf => [...(leaf ?? [])])
      return `${deleted.size} deleted, ${JSON.stringify(entries.sort())}`
    })
  const isEqual = () => {
    const [first, ...others] = pictures()
    return first?.startsWith('0 deleted') === true && others.every(picture => picture === first)
  }
  const endMs = sim.now + 60_000
  while (!isEqual() && sim.now < endMs) sim.run(sim.now + 100)
  assert(isEqual(), `after 60 s without faults the replicas differ:\n${pictures().join('\n')}`)
}

export const registers: Suite = {
  name: 'registers',
  about: 'registers on quorums: linearizable if reads and writes meet, equal replicas in the end',
  goals: [
    'finished',
    'committed',
    'unknown',
    'a read missed a write',
    'replica has recovered',
    ...faultGoals,
    ...memoryGoals,
  ],
  planted: ['ackBeforeCommit', 'damageIgnored', 'sightingsNotLearnt', ...Object.keys(registerBugs)],
  run: runRegisters,
}
