/** An actor's lifecycle: it starts from its rows, may fail and restart, and finally stops. */
import { assert, type Placement, Restart } from '../actor.ts'
import { type ActorId, type Address, actorId, actorOf } from '../address.ts'
import { StateCorrupt } from '../state-files/state-files.ts'
import { DescriptorsExhausted, StorageError } from '../storage/storage.ts'
import { Cell } from './cell.ts'
import { bury, type Core } from './core.ts'
import { rejectRequest } from './external-requests.ts'
import { detachFiles, withFiles } from './files.ts'
import { merge } from './merge.ts'
import { readThrough } from './overlay.ts'

/** Registers an actor that has yet to start. */
export function create(core: Core, placement: Placement): Cell {
  const cell = new Cell(core.ports.node, placement, core.limits.mailbox)
  core.cells.set(cell.id, cell)
  core.delivery.add(cell)
  if (placement.type.observesPeers) core.observers.add(cell)
  return cell
}

/** On a message for an unknown actor, the host may create it. It then starts in the next turn. */
export function activate(core: Core, to: Address, first: unknown): Cell | undefined {
  const found = placementOf(core, actorOf(to), first)
  if (found === undefined) return undefined
  const cell = create(core, found)
  core.supervisor.soon(cell)
  return cell
}

/** The actor that the host would start under this id; undefined if the host does not know it. */
export function placementOf(core: Core, id: ActorId, first?: unknown): Placement | undefined {
  const found = core.ports.activate?.(id, first)
  const matchesId = found === undefined || actorId(found.type.type, found.name) === id
  assert(matchesId, `an actor activated for ${id} must have that id`)
  return found
}

/** Builds the state from the actor's rows, including those that are not durable yet. */
export function start(core: Core, cell: Cell): void {
  const { node, incarnation, amnesiac, storage, freeze } = core.ports
  const { out } = core
  out.open(cell)
  try {
    cell.state = cell.type.start(
      { config: cell.config, self: cell.address, node, incarnation, amnesiac, now: core.now },
      withFiles(core, cell, readThrough(storage.rows(cell.id), core.gate.pendingWrites(cell.id))),
      out,
    )
    if (freeze) cell.type.check?.(cell.state)
    if (core.stateErrors.has(cell)) throw core.stateErrors.get(cell)
  } catch (error) {
    out.close()
    failed(core, cell, error)
    return
  }
  out.close()
  cell.status = 'running'
  core.gate.closeIfPending(cell)
  merge(core, cell, undefined)
  core.timers.armOverdue(cell, core.now.monotonicMs)
  core.delivery.resume(cell)
}

/** [KN35] An actor failed too often, and the node cannot work without it, or without the groups that stopped earlier. */
export class NodeGivenUp extends Error {
  override readonly name = 'NodeGivenUp'
}

/** The actor threw: the effects of that event are dropped, and its state is rebuilt, after a pause if it failed. */
export function failed(core: Core, cell: Cell, thrown: unknown): void {
  core.out.clear()
  if (thrown instanceof DescriptorsExhausted) {
    if (core.stateErrors.get(cell) instanceof DescriptorsExhausted) core.stateErrors.delete(cell)
    if (cell.status === 'stopped') return
    suspend(core, cell)
    core.supervisor.afterShortage(cell, core.now.monotonicMs)
    noteRestart(core, cell, thrown.message)
    return
  }
  const isRepairable =
    thrown instanceof StateCorrupt && core.supervisor.toleratesCorruption(cell, core.now.monotonicMs)
  // An unreadable store is the node's failure, not the actor's.
  if (thrown instanceof StorageError && !isRepairable) throw thrown
  const error = thrown instanceof Error ? thrown : new Error(String(thrown))
  suspend(core, cell)
  if (error instanceof Restart || isRepairable) {
    core.supervisor.soon(cell)
    noteRestart(core, cell, error.message)
    return
  }
  const decision = core.supervisor.failed(cell, error, core.now.monotonicMs)
  core.ports.observer?.failed?.(cell.address, error, cell.restarts)
  if (decision === 'escalate') escalate(core, cell, error)
}

function noteRestart(core: Core, cell: Cell, reason: string): void {
  const note = {
    actor: cell.address,
    name: 'restarts from its rows',
    attributes: { group: cell.group ?? cell.id, reason },
  }
  core.ports.recorder?.note(note.actor, note.name, note.attributes)
  core.notes.push(note)
}

/** The actor failed too often. Its group on this node restarts or stops, or the whole node ends. */
function escalate(core: Core, cell: Cell, error: Error): void {
  const { monotonicMs } = core.now
  const step = core.supervisor.escalate(cell.group, monotonicMs, core.limits.stoppedGroups)
  core.ports.observer?.escalated?.(cell.address, error, step)
  if (step === 'nodeEnds') {
    throw new NodeGivenUp(`${cell.id} failed too often: ${error.message}`, { cause: error })
  }
  for (const member of core.cells.values()) {
    if (member.group !== cell.group || member.status === 'stopped') continue
    if (step === 'groupRestarted') {
      suspend(core, member)
      core.supervisor.withGroup(member, monotonicMs)
    } else {
      if (member !== cell) member.lastError = new Error(`stopped with ${cell.id}`, { cause: error })
      stop(core, member)
    }
  }
}

/** Until its restart, the actor's messages wait. Its timers are cancelled. */
function suspend(core: Core, cell: Cell): void {
  cell.status = 'backingOff'
  cell.state = undefined
  detachFiles(core, cell)
  core.timers.clear(cell)
}

/** Stops an actor permanently. Its rows remain, and its queued messages become dead letters. */
export function stop(core: Core, cell: Cell): void {
  cell.status = 'stopped'
  cell.state = undefined
  detachFiles(core, cell)
  core.timers.clear(cell)
  core.supervisor.stopped(cell)
  core.observers.delete(cell)
  for (const mailbox of [cell.urgent, cell.mailbox]) {
    for (let event = mailbox.shift(); event !== undefined; event = mailbox.shift()) {
      if (event.kind === 'request') rejectRequest(core, cell.address, event.request, event.message, 'stopped')
      else if (event.kind === 'message') {
        bury(core, { to: cell.address, from: event.from, message: event.message }, 'stopped')
      }
    }
  }
}
