/** The three parts of a turn: handle a batch of events, begin to commit what they wrote, release what has passed the gate. */
import type { TimerEvent } from '../actor.ts'
import type { Cell, Timer } from './cell.ts'
import { beginCommit, commitEverything, endCommit, isDiskBusy } from './commits.ts'
import { type Core, nextTurnAt } from './core.ts'
import { rejectRequest } from './external-requests.ts'
import { performStateEffects } from './files.ts'
import { failed, start } from './lifecycle.ts'
import type { Mailbox, WaitingEvent } from './mailbox.ts'
import { merge } from './merge.ts'
import type { TurnReport } from './ports.ts'

/** How many messages an actor handles before the next actor has its turn. Each change of actor empties some caches. */
const quantum = 64
/** How many events pass between two readings of the clock; a power of two. */
const clockEvery = 16
/** How many events of one actor pass between two checks of its invariants, outside tests; a power of two. */
const checkEvery = 1024
/** If a turn is this late, the whole process may have been stopped, including its commit. */
const minFrozenMs = 100
/** Stands for "nothing was thrown": an actor may throw anything, `undefined` included. */
const handled = Symbol('handled')

export function handle(core: Core): void {
  core.now = core.ports.clock()
  core.began = core.now.monotonicMs
  core.committed = undefined
  endCommit(core)
  measureDelays(core)
  core.ports.recorder?.turn(core.began)
  core.outOfTime = false
  core.events = 0
  core.requests.expire(core.began)
  if (core.stateErrors.size > 0) for (const [cell, error] of core.stateErrors) failed(core, cell, error)
  startDue(core)
  while (core.events < core.limits.turnEvents && !core.outOfTime) {
    if (!handleNext(core)) break
  }
}

function measureDelays({ delays, commit, began, dueMs }: Core): void {
  const lateMs = Math.max(0, began - dueMs)
  if (commit !== undefined && lateMs >= minFrozenMs) commit.beganMs += lateMs
  delays.turnBegan(lateMs, commit === undefined ? 0 : began - commit.beganMs, began)
}

/**
 * Starts the actors that are due. An actor may activate another, so starts count as events, and a chain of them ends.
 */
function startDue(core: Core): void {
  for (; core.events < core.limits.turnEvents; core.events++) {
    const cell = core.supervisor.takeDue(core.began)
    if (cell === undefined) return
    start(core, cell)
  }
}

/**
 * Takes urgent messages first, so that a waiting heartbeat defers the time-out that it answers. Then come due timers,
 * then all other messages, actor by actor. The first two leave a quarter of the turn to the others, which would
 * otherwise starve.
 */
function handleNext(core: Core): boolean {
  const { ready, readyUrgent } = core.delivery
  if (ready.length === 0 || core.events < core.limits.turnEvents * 0.75) {
    const urgent = readyUrgent.shift()
    if (urgent !== undefined) {
      handleFrom(core, urgent, urgent.urgent, 1)
      urgent.queuedUrgent = false
      core.delivery.resume(urgent)
      return true
    }
    const timer = core.timers.takeDue(core.began)
    if (timer !== undefined) {
      fire(core, timer)
      return true
    }
  }
  const cell = ready.shift()
  if (cell === undefined) return false
  handleFrom(core, cell, cell.mailbox, quantum)
  cell.queued = false
  core.delivery.resume(cell)
  return true
}

function fire(core: Core, timer: Timer): void {
  const event: TimerEvent = { kind: 'timer', name: timer.name, now: core.now }
  if (mustWait(core, timer.cell, event)) core.timers.park(timer)
  else dispatch(core, timer.cell, event, undefined)
}

/** [KN48] Pauses an actor that would read its rows while the disk is busy. Returns whether the actor is paused. */
function mustWait(core: Core, cell: Cell, event: WaitingEvent | TimerEvent): boolean {
  if (cell.readsRows && isDiskBusy(core) && cell.type.readsRows?.(cell.state, event) === true)
    core.delivery.pause(cell)
  return cell.isPaused
}

/** Fires an actor's own due timers before its next message, however many other timers are due. */
function handleFrom(core: Core, cell: Cell, mailbox: Mailbox, maxEvents: number): void {
  const limit = Math.min(core.limits.turnEvents, core.events + maxEvents)
  const isUrgent = mailbox === cell.urgent
  while (core.events < limit && cell.status === 'running' && !cell.isPaused && !core.outOfTime) {
    const timer = isUrgent ? undefined : core.timers.takeDueOf(cell, core.now.monotonicMs)
    if (timer !== undefined) {
      fire(core, timer)
      continue
    }
    const event = mailbox.peek()
    if (event === undefined || mustWait(core, cell, event)) return
    mailbox.shift()
    event.now = core.now
    dispatch(core, cell, event, mailbox.trace)
  }
}

function dispatch(core: Core, cell: Cell, event: WaitingEvent | TimerEvent, trace: string | undefined): void {
  const { recorder, steps } = core.ports
  if (steps !== undefined && 'message' in event) steps.handling(cell.group, event.message)
  if (recorder !== undefined) {
    recorder.began(cell.address, cell.typeName, event, trace)
    core.delivery.cause = recorder.event
  }
  core.out.open(cell)
  cell.handled++
  let thrown: unknown = handled
  try {
    cell.type.receive(cell.state, event, core.out)
    if (core.ports.freeze || (cell.handled & (checkEvery - 1)) === 0) cell.type.check?.(cell.state)
  } catch (error) {
    thrown = error
  }
  core.out.close()
  // The actor may have caught the error, and gone on without the row (KN45).
  if (core.stateErrors.size > 0) thrown = core.stateErrors.get(cell) ?? thrown
  const wrote = core.out.writes.length > 0
  if (thrown === handled) merge(core, cell, trace)
  else {
    failed(core, cell, thrown)
    if (event.kind === 'request') rejectRequest(core, cell.address, event.request, event.message, 'failed')
  }
  recorder?.ended(wrote, thrown !== handled)
  if ((++core.events & (clockEvery - 1)) === 0) readClock(core)
}

function readClock(core: Core): void {
  core.now = core.ports.clock()
  core.outOfTime = core.now.monotonicMs - core.began >= core.limits.turnMs
}

/** Rows that find a commit running wait for the next one. */
export function commit(core: Core): TurnReport {
  const { ports, events } = core
  if (ports.steps?.handled()) {
    commitEverything(core)
    ports.steps.committed()
  } else beginCommit(core)
  core.now = ports.clock()
  return {
    turn: ports.storage.turn(),
    events,
    writes: core.committed?.writes ?? 0,
    sent: core.delivery.leaving,
    commitMs: core.committed?.tookMs ?? 0,
    tookMs: core.now.monotonicMs - core.began,
  }
}

/** The turn's timers start to run, and the messages and answers that have passed the gate leave. */
export function release(core: Core, report: TurnReport): void {
  const { ports, notes } = core
  const { observer } = ports
  core.timers.arm(core.now.monotonicMs)
  if (notes.length > 0) {
    core.notes = []
    for (const note of notes) observer?.note?.(note.actor, note.name, note.attributes, core.now)
  }
  observer?.turnEnded?.(report)
  core.delivery.leaving = 0
  core.delivery.transmit(ports, false)
  if (core.stateEffects.length > 0) performStateEffects(core)
  if (ports.recorder === undefined) core.requests.release()
  else ports.recorder.flushAfter(() => core.requests.release())
  core.dueMs = Math.max(core.now.monotonicMs, nextTurnAt(core))
}
