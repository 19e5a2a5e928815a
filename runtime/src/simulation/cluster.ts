/** The nodes and links of a simulation, and everything that can happen to them. Each fault is one call. */

import { type ActorId, type Address, actorOf, type NodeId, nodeId, nodeOf } from '../address.ts'
import type { FaultPlane } from '../faults/plane.ts'
import type { StateBudget } from '../state-files/state-files.ts'
import type { MemoryStorage } from '../storage/memory.ts'
import type { DiskLimit } from './disk-space.ts'
import { fairWeather, type Network, type Weather } from './network.ts'
import type { SimNode } from './node/sim-node.ts'
import type { CrashOptions } from './options.ts'
import { fnv1a } from './random.ts'
import type { Reachability } from './reachability.ts'
import type { Recording } from './recording.ts'
import type { Corruption, StateFailure } from './state-disk.ts'
import { Tally } from './tally.ts'
import type { Trace } from './trace.ts'

export abstract class Cluster {
  /** Counts the faults that really struck, of those that were drawn. */
  readonly happened = new Tally()
  abstract readonly nodes: readonly NodeId[]
  abstract readonly network: Network
  abstract readonly trace: Trace
  abstract readonly now: number
  protected abstract readonly recording: Recording | undefined
  protected abstract readonly hosts: ReadonlyMap<NodeId, SimNode>
  protected abstract readonly reachability: Reachability

  /** Fault rules for single messages, as in a running cluster. */
  get faults(): FaultPlane {
    return this.network.faults
  }

  crash(node: string, options: CrashOptions = {}): void {
    const host = this.host(node)
    const { at = 'now', wipe, rollback } = options
    if (at !== 'now') {
      host.plannedEnd = at
      return
    }
    if (host.status !== 'down') this.happened.add('crash')
    host.crash('killed by a fault')
    if (wipe) this.#replaceDisk(host, host.storage.wipe())
    if (rollback) this.#replaceDisk(host, rollback)
    this.note('fault', node, { crash: { wipe: wipe === true, rollback: rollback !== undefined } })
  }

  restart(node: string): void {
    const host = this.host(node)
    if (host.status === 'down') host.start()
  }

  status(node: string): SimNode['status'] {
    return this.host(node).status
  }

  /** A number that changes whenever the node dies or starts. */
  life(node: string): number {
    return this.host(node).boot
  }

  pause(node: string, ms: number): void {
    this.note('fault', node, { pauseMs: ms })
    this.happened.add('pause')
    this.host(node).pause(ms)
  }
  resume(node: string): void {
    this.host(node).resume()
  }

  /** Sets the error of the wall clock. The monotonic clock is always right. */
  setClock(node: string, skewMs: number): void {
    this.note('fault', node, { skewMs })
    this.happened.add(Math.abs(skewMs) > 60_000 ? 'clock jump' : 'clock skew')
    this.host(node).wallSkewMs = skewMs
    this.host(node).stoppedWallMs = undefined
  }
  /** The wall clock stands still until it is set or started. */
  stopClock(node: string): void {
    this.note('fault', node, { stopClock: true })
    this.happened.add('clock stopped')
    this.host(node).stoppedWallMs = this.wallMs(node)
  }
  /** The clock continues from where it stood. */
  startClock(node: string): void {
    const host = this.host(node)
    const { stoppedWallMs } = host
    if (stoppedWallMs === undefined) return
    this.note('heal', node, { startClock: true })
    host.stoppedWallMs = undefined
    host.wallSkewMs += stoppedWallMs - this.wallMs(node)
  }

  /** The node's wall clock, right or wrong. */
  wallMs(node: string): number {
    return this.host(node).now().wallMs
  }

  /** Sets the cluster version at which the node's actors write and send (LV1). A node starts with the newest. */
  setClusterVersion(node: string, version: number): void {
    this.host(node).clusterVersion = version
  }

  /** Every turn takes this much longer; 0 ends it. */
  slowNode(node: string, ms: number): void {
    this.note('fault', node, { slowNodeMs: ms })
    if (ms > 0) this.happened.add('slow node')
    this.host(node).slowTurnMs = ms
  }

  /** Every commit takes this much longer; 0 ends it. */
  slowDisk(node: string, ms: number): void {
    this.note('fault', node, { slowDiskMs: ms })
    if (ms > 0) this.happened.add('slow disk')
    this.host(node).slowDiskMs = ms
  }

  /** The next commit fails, which ends the node. */
  failCommit(node: string): void {
    this.note('fault', node, { failCommit: true })
    this.host(node).plannedEnd = 'failedCommit'
  }

  /** No commit succeeds, in this life or a later one, until there is space. */
  fillDisk(node: string): void {
    this.note('fault', node, { fillDisk: true })
    this.host(node).diskFull = true
  }
  freeDisk(node: string): void {
    this.note('heal', node, { freeDisk: true })
    this.host(node).diskFull = false
  }

  /**
   * Damages a row on the disk; false if there is no such row. The damage is found when the row is read, at the latest
   * when the node starts again.
   */
  flipBit(node: string, actor: ActorId, key: string): boolean {
    this.note('fault', node, { flipBit: { actor, key } })
    const flipped = this.host(node).storage.flipBit(actor, key)
    if (flipped) this.happened.add('bit flipped')
    return flipped
  }

  /** Whether a damaged row keeps the node from starting, until its disk is replaced. */
  damaged(node: string): boolean {
    return this.host(node).damage !== undefined
  }

  /** Sets the memory limits of each actor with state files on this node. */
  setStateBudget(node: string, budget: StateBudget): void {
    this.host(node).stateDisk.setBudget(budget)
  }

  /** Limits the node's disk space. A write to a state file waits until it fits. The first call must precede the node's start. */
  limitDisk(node: string, limit: DiskLimit): void {
    this.host(node).stateDisk.limit = limit
  }

  /** Of a running node. Negative if its rows exceed the capacity. */
  freeDiskBytes(node: string): number {
    return this.host(node).stateDisk.availableBytes('reclaim')
  }

  /** Delays each write to a state file, and its completion event, by up to `ms`; 0 ends it. */
  slowStateFiles(node: string, ms: number): void {
    this.note(ms > 0 ? 'fault' : 'heal', node, { slowStateFilesMs: ms })
    this.host(node).stateDisk.slowMs = ms
  }

  /** Ends the node at one of its next reads or writes of a state file. */
  failStateFile(node: string, failure: StateFailure): void {
    this.note('fault', node, { failStateFile: failure })
    this.host(node).stateDisk.fail(failure)
  }

  /** Corrupts the state files of an actor. The simulation fails if the actor has no source to rebuild them from. */
  corruptStateFiles(actor: Address, how: Corruption): void {
    this.note('fault', nodeOf(actor), { corruptStateFiles: actorOf(actor), how })
    this.host(nodeOf(actor)).stateDisk.corrupt(actorOf(actor), how)
  }

  /** Closes the snapshots of the node's state files, as a host does to reclaim disk space. */
  closeSnapshots(node: string): void {
    this.note('fault', node, { closeSnapshots: true })
    this.host(node).stateDisk.closeSnapshots()
  }

  /** Cuts one direction only. */
  cut(from: string, to: string): void {
    this.note('fault', from, { cut: to })
    this.happened.add('cut')
    this.network.cut(nodeId(from), nodeId(to))
    this.reachability.changed()
  }

  mend(from: string, to: string): void {
    this.note('heal', from, { mend: to })
    this.network.mend(nodeId(from), nodeId(to))
    this.reachability.changed()
  }

  /** Cuts everything between the two sides, both ways. */
  partition(left: readonly string[], right: readonly string[]): void {
    for (const one of left) {
      for (const other of right) {
        this.cut(one, other)
        this.cut(other, one)
      }
    }
  }

  /** Messages in one direction pile up, until they arrive all at once. */
  clog(from: string, to: string): void {
    this.note('fault', from, { clog: to })
    this.happened.add('clog')
    this.network.clog(nodeId(from), nodeId(to))
    this.reachability.changed()
  }

  unclog(from: string, to: string): void {
    this.note('heal', from, { unclog: to })
    this.network.unclog(nodeId(from), nodeId(to))
    this.reachability.changed()
  }

  /** The live state of an actor, or undefined while its node is down. For invariants: never change it. */
  state(of: Address): unknown {
    return this.host(nodeOf(of)).state(actorOf(of))
  }

  storage(node: string): MemoryStorage {
    return this.host(node).storage
  }

  /** Whether the disk of `witness` proves that `node`, in its present incarnation, went beyond this turn. */
  hasSeen(witness: string, node: string, turn: number): boolean {
    const seen = this.storage(witness).sightings().get(nodeId(node))
    const incarnation = this.storage(node).identity()?.incarnation
    return seen !== undefined && seen.incarnation === incarnation && seen.turn > turn
  }

  /** Restores fair weather, all links, all disks and all nodes. Clocks stay as wrong as they are. */
  protected mendAll(weather: Partial<Weather> | undefined): void {
    this.note('heal', '', {})
    this.network.weather = { ...fairWeather, ...weather }
    this.network.mendAll()
    this.faults.clear()
    for (const host of this.hosts.values()) {
      // Otherwise the node would crash after its repair, and stay down.
      host.endFailingCommit()
      host.slowDiskMs = 0
      host.slowTurnMs = 0
      host.diskFull = false
      host.plannedEnd = undefined
      host.stateDisk.heal()
      // An operator does the same with a refused file: the file is moved away, and the replicas restore its data.
      if (host.damage !== undefined) this.#replaceDisk(host, host.storage.wipe())
      if (host.status === 'down') host.start()
      else host.resume()
    }
    this.reachability.changed()
  }

  protected host(node: string): SimNode {
    const host = this.hosts.get(nodeId(node))
    if (host === undefined) throw new RangeError(`no node ${node} in this simulation`)
    return host
  }

  protected note(kind: 'fault' | 'heal', node: string, fault: Readonly<Record<string, unknown>>): void {
    this.trace.event(kind, this.now, 0, fnv1a(node), fnv1a(Object.keys(fault).join()))
    if (this.trace.written) this.trace.line({ at: this.now, kind, node, ...fault })
    this.recording?.fault(node, fault, kind === 'heal')
  }

  #replaceDisk(host: SimNode, disk: MemoryStorage): void {
    host.storage = disk
    host.damage = undefined
  }
}
