/** The parts of a kernel as plain state, shared by the functions in `turn.ts`, `lifecycle.ts` and `external-requests.ts`. */
import type { Now } from '../actor.ts'
import type { ActorId, Address } from '../address.ts'
import type { StateEffect } from '../state-files/state-files.ts'
import type { StorageError } from '../storage/storage.ts'
import type { Cell } from './cell.ts'
import { canBeginCommit, type RunningCommit } from './commits.ts'
import { DeadLetters } from './dead-letters.ts'
import { DelayMonitor } from './delay-monitor.ts'
import { Delivery } from './delivery.ts'
import { hasDueStateEffect } from './files.ts'
import { type Batch, Gate } from './gate.ts'
import { EffectBuffer, type Note } from './outbox.ts'
import type { DeadLetterReason, Envelope, KernelPorts, Limits } from './ports.ts'
import { Requests } from './requests.ts'
import { Supervisor } from './supervisor.ts'
import { Timers } from './timers.ts'

const defaults: Limits = {
  turnEvents: 4096,
  turnMs: 20,
  mailbox: 10_000,
  requests: 100_000,
  stoppedGroups: 2,
  commitBytes: 16 << 20,
}

export interface Core {
  readonly ports: KernelPorts
  readonly limits: Limits
  readonly cells: Map<ActorId, Cell>
  readonly delivery: Delivery
  readonly timers: Timers
  readonly requests: Requests
  readonly supervisor: Supervisor
  readonly deadLetters: DeadLetters
  readonly out: EffectBuffer
  /** Actors that want hints about peers. */
  readonly observers: Set<Cell>
  readonly gate: Gate
  readonly delays: DelayMonitor
  commit: RunningCommit | undefined
  /** The host has sightings to persist, even if no actor writes. */
  wantsCommit: boolean
  /** Notes that have passed the gate. */
  notes: Note[]
  stateEffects: { readonly cell: Cell; readonly effect: StateEffect; readonly after: Batch | undefined }[]
  /** Errors that state files have reported, until the kernel acts on them. */
  readonly stateErrors: Map<Cell, StorageError>
  /** The last reading of the clock. */
  now: Now
  /** When the next turn is due, as of the end of the last one. */
  dueMs: number
  /** Of the running turn. */
  committed: { readonly writes: number; readonly tookMs: number } | undefined
  began: number
  events: number
  outOfTime: boolean
}

/** `activate` finds an actor of this node that does not exist yet. */
export function createCore(
  ports: KernelPorts,
  activate: (to: Address, first: unknown) => Cell | undefined,
): Core {
  const limits = { ...defaults, ...ports.limits }
  const gate = new Gate()
  const delays = new DelayMonitor()
  const core: Core = {
    ports,
    cells: new Map(),
    limits,
    delivery: new Delivery(ports.node, limits.commitBytes / 2, activate, (envelope, reason) =>
      bury(core, envelope, reason),
    ),
    timers: new Timers(),
    requests: new Requests(ports.random()),
    supervisor: new Supervisor(),
    deadLetters: new DeadLetters(),
    out: new EffectBuffer(ports, gate, delays),
    observers: new Set(),
    gate,
    delays,
    commit: undefined,
    wantsCommit: false,
    notes: [],
    stateEffects: [],
    stateErrors: new Map(),
    now: ports.clock(),
    dueMs: Number.POSITIVE_INFINITY,
    committed: undefined,
    began: 0,
    events: 0,
    outOfTime: false,
  }
  return core
}

/** Puts a message among the dead letters. */
export function bury(core: Core, envelope: Envelope, reason: DeadLetterReason): void {
  core.deadLetters.add(envelope, reason, core.now.wallMs)
  core.ports.recorder?.lost(envelope, reason)
  core.ports.observer?.deadLetter?.(envelope, reason)
}

/** -Infinity if work is ready, Infinity if the kernel is idle. */
export function nextTurnAt(core: Core): number {
  if (hasWork(core)) return Number.NEGATIVE_INFINITY
  return Math.min(core.timers.next, core.supervisor.next, core.requests.next, core.delays.probeMs)
}

export function hasWork(core: Core): boolean {
  const { delivery, timers, requests, supervisor } = core
  return (
    delivery.hasWork ||
    supervisor.startsSoon ||
    requests.hasCompleted ||
    timers.hasPending ||
    core.notes.length + core.stateErrors.size > 0 ||
    core.commit?.result !== undefined ||
    canBeginCommit(core) ||
    hasDueStateEffect(core)
  )
}
