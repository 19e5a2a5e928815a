/**
 * One member of three has a small disk. The data outgrows it and is deleted again, or the member needs a snapshot without
 * space for two copies. Its disk must never fill, the group must keep committing, and the member must catch up.
 */
import { initialMap, nodeActors, type Operation, replicaAddress, type SessionAnswer } from '@synod/actors'
import { address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import { replicasBecomeEqual } from '../checks/replicated-checks.ts'
import { smallDiskBugs } from '../planted/small-disks.ts'
import type { Run, Suite } from '../suite.ts'
import { host } from './read-replicas.ts'

const group = 'kv.0'
const valueBytes = 20_000
const minFreeBytes = 20 * valueBytes
const limit = { capacityBytes: 150 * valueBytes, reserveBytes: 2 * minFreeBytes }
const tuning = {
  minFreeBytes,
  tailSlots: 2,
  maxRetainedSlots: 8,
  chunkBytes: 2 * valueBytes,
  stagingCommitBytes: 4 * valueBytes,
}
const deadlineMs = 60_000

function commit(sim: Simulation, node: NodeId, operation: Operation): void {
  let response: SessionAnswer | object | undefined
  const request = { type: 'transact', operations: [operation], deadlineMs }
  sim.ask(node, address(node, 'session', 'main'), request, 2 * deadlineMs, answer => {
    response = answer.outcome === 'answered' ? (answer.result as SessionAnswer) : answer
  })
  sim.run(() => response !== undefined)
  const text = JSON.stringify(response)
  assert(text.includes('"committed"'), `a write failed although a majority has space: ${text}`)
  sim.run(sim.now + 30)
}

/** Reports the shortage as a node's host does (FU31), and checks the free space. */
function watchDisk(run: Run, node: NodeId): void {
  const { sim } = run
  sim.after(100, () => watchDisk(run, node))
  if (sim.status(node) !== 'running') return
  const freeBytes = sim.freeDiskBytes(node)
  assert(freeBytes >= 3 * valueBytes, `the disk of ${node} is full: ${freeBytes} bytes are free`)
  if (freeBytes >= limit.reserveBytes) return
  if (freeBytes < minFreeBytes) run.reached('follower paused')
  const request = { to: replicaAddress(node, group), message: { type: 'replica.diskLow', isNeeded: false } }
  sim.ask(node, address(node, host.type, 'main'), request, 250, () => undefined)
}

function runSmallDisks(run: Run): void {
  const { random, seed } = run
  const { sim, nodes } = run.simulate(3)
  const small = random.pick(nodes)
  const writer = random.pick(nodes.filter(node => node !== small))
  const replication = seed % 4 < 2 ? 'paxos' : 'vr'
  const outgrows = seed % 2 === 0
  Object.assign(run.setup, { small, replication, outgrows })
  const map = initialMap({ nodes, keyspaces: { kv: { shards: 1, groups: 1, replicas: 3, replication } } })
  const bug = smallDiskBugs[run.planted ?? ''] ?? (type => type)
  sim.limitDisk(small, limit)
  sim.place(small, { type: host, name: 'main', config: undefined })
  for (const node of nodes) {
    for (const actor of nodeActors({ node, map, tuning }))
      sim.place(node, { ...actor, type: bug(actor.type) })
  }
  sim.run(2_000)
  watchDisk(run, small)
  const keys = Array.from({ length: outgrows ? 170 : 85 }, (_, at) => ({ keyspace: 'kv', key: `k${at}` }))
  const crash = (): void => {
    sim.crash(small)
    sim.restart(small)
  }
  for (const key of keys) commit(sim, writer, { op: 'put', ...key, value: 'x'.repeat(valueBytes) })
  if (outgrows) {
    if (run.has('crash') && random.chance(0.5)) crash()
    for (const key of keys.slice(random.integer(10, 70))) commit(sim, writer, { op: 'delete', ...key })
  } else {
    sim.crash(small)
    for (const key of keys.slice(0, 30))
      commit(sim, writer, { op: 'put', ...key, value: 'y'.repeat(valueBytes) })
    sim.run(sim.now + 5_000)
    sim.restart(small)
  }
  sim.run(sim.now + random.between(100, 4_000))
  if (run.has('crash')) crash()
  sim.run(sim.now + 10_000)
  replicasBecomeEqual(
    sim,
    nodes.map(node => replicaAddress(node, group)),
  )
}

export const smallDisks: Suite = {
  name: 'small-disks',
  about: 'a member with a small disk never fills it, blocks no commit, and catches up once the data fits',
  maxSeeds: 4,
  goals: ['follower paused', 'installed a snapshot'],
  planted: Object.keys(smallDiskBugs),
  run: runSmallDisks,
}
