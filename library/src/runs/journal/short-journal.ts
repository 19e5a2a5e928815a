/**
 * The short form of a job's journal (../jobs/SPEC.md, JB80 to JB83). Pure.
 *
 * Most jobs start, wait, run once and complete. The short form records only how far a job has come on that path, as one text in the
 * row of its journal. `expand` replays those steps with the transitions of every other run, and its result is what all readers see. Any
 * other event is applied to that result, and replaces the text with a full journal.
 *
 * Invariant: each function here leaves the same journal, the same timers and the same head as the transition that it abbreviates.
 */
import { getOrCreate, type Json } from '@synod/runtime/protocol'
import type { Period } from '../../data/idempotency/model/records.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { tryCapture, Unstorable } from '../../data/model/values/value.ts'
import { maxPriority } from '../queues/model/definition.ts'
import { isGrantable } from '../queues/model/grants.ts'
import type { Saga } from './definition.ts'
import type { Claim, RunEffects, Start } from './events.ts'
import { runLimits, type StepSpec, type Task } from './journal.ts'
import type { StoredJournal, StoredTrace } from './journal-format.ts'
import type { JournalHead } from './journal-head.ts'
import { decodePayload, encodePayload } from './payload.ts'
import { maxValueDepth } from './results.ts'
import { noEffects, startRun, transition } from './transitions.ts'

/** The stored names of the stages. A `dated` job waits for its option `at`, and a `waiting` one for a slot or a worker. */
export const stages = { delayed: 'd', dated: 'a', waiting: 'w', running: 'r', completed: 'c' } as const
type Stage = (typeof stages)[keyof typeof stages]

/** A number is 0, and a text is empty, until its stage is reached. */
export interface ShortJournal {
  readonly stage: Stage
  readonly id: string
  /** Empty without a queue. */
  readonly queue: string
  readonly queueKey: string
  /** Of the ticket, or else of the run. */
  readonly priority: number
  readonly isGrantable: boolean
  readonly hasGeneratedKey: boolean
  /** The option `retention.completedMs`, or 0. */
  readonly retainMs: number
  /** The stored size of the arguments and the result. */
  readonly payloadBytes: number
  /** When it began to wait, as `RunEffects.order`. */
  readonly order: number
  /** When it reached its stage, or when its delay ends, by the clock of the group. */
  readonly progressMs: number
  /** These three are in Unix milliseconds. */
  readonly startedAtMs: number
  readonly claimedAtMs: number
  readonly endedAtMs: number
  readonly owner: string
  readonly leaseMs: number
  /** As JSON: what all jobs of the starting code have in common. */
  readonly definition: string
  /** As JSON: the options of the start, if it has any. */
  readonly options: string
  /** These two are encoded payloads. */
  readonly args: string
  readonly result: string
}

export interface ShortEffects extends RunEffects {
  /** By the clock of the group. */
  readonly nowMs: number
}

type Definition = Pick<Start, 'hasOnFailure' | 'retention'> & { readonly step: StepSpec }
type Options = Pick<Start, 'priority' | 'delayMs' | 'atMs' | 'withinMs'>

/** Of the encoded arguments and result together. Such a row can be granted, and needs no reservation of memory. */
const maxPayloadLength = 6 << 10

/** The only task of a job that has not failed. */
export const jobTask: Task = { type: 'execute', steps: ['run'] }

export function laneOfJob(type: string): string {
  return `${type} execute call run`
}

const definitions = new WeakMap<Saga, string>()

/** A worker can claim a short journal only with this definition, because a claim adopts the options of its code (SG5). */
export function definitionOf(runType: Saga): string {
  return getOrCreate(definitions, runType, ({ specs: [step], onFailure, retention }) =>
    JSON.stringify({ step: { ...step, queue: undefined }, hasOnFailure: onFailure && true, retention }),
  )
}

/** [JB80] The journal before `onStart`. Undefined if the run needs the full form. */
export function newShortJournal(runType: Saga, start: Start, trace?: StoredTrace): ShortJournal | undefined {
  const { priority, delayMs, atMs, withinMs } = start
  const [step] = start.definition
  if (
    !step?.isJob ||
    (start.parent ?? start.predecessor ?? start.maxWaitMs ?? start.parkReason) !== undefined
  )
    return undefined
  const args = encodePayload({ value: start.args, trace })
  if (args.length > maxPayloadLength) return undefined
  const hasOptions = (priority ?? delayMs ?? atMs ?? withinMs) !== undefined
  return {
    stage: atMs !== undefined ? stages.dated : delayMs !== undefined ? stages.delayed : stages.waiting,
    isGrantable: isGrantable(step),
    hasGeneratedKey: start.hasGeneratedKey === true,
    priority: step.queue?.priority ?? priority ?? 0,
    retainMs: start.retention?.completedMs ?? 0,
    leaseMs: 0,
    payloadBytes: storedSizeOf(start.args),
    order: 0,
    progressMs: 0,
    startedAtMs: 0,
    claimedAtMs: 0,
    endedAtMs: 0,
    id: '',
    queue: step.queue?.name ?? '',
    queueKey: step.queue?.key ?? '',
    owner: '',
    definition: definitionOf(runType),
    options: hasOptions ? JSON.stringify({ priority, delayMs, atMs, withinMs }) : '',
    args,
    result: '',
  }
}

export function onStart(
  job: ShortJournal,
  {
    id,
    claim,
    delayMs,
    atMs,
    withinMs,
    place,
  }: Start & { readonly id: string; readonly claim?: Claim | undefined },
  out: ShortEffects,
): ShortJournal {
  const startedAtMs = out.wallMs ?? 0
  const order = job.stage === stages.waiting ? (place?.(startedAtMs) ?? out.order?.() ?? 0) : 0
  const started = { ...job, id, order, startedAtMs, progressMs: out.nowMs + (delayMs ?? 0) }
  if (withinMs !== undefined) out.setTimer('deadline', withinMs)
  if (atMs !== undefined) out.setTimer('wait', { at: atMs })
  else if (delayMs !== undefined) out.setTimer('wake', delayMs)
  return claim === undefined ? started : onClaim(started, claim, out)
}

/** The delay has ended, or the date has come. */
export function onDue(job: ShortJournal, out: ShortEffects): ShortJournal {
  out.cancelTimer(job.stage === stages.dated ? 'wait' : 'wake')
  return { ...job, stage: stages.waiting, order: out.order?.() ?? 0, progressMs: out.nowMs }
}

/** For a waiting job. In a queue, this is also its admission. */
export function onClaim(
  job: ShortJournal,
  { owner, leaseMs }: Pick<Claim, 'owner' | 'leaseMs'>,
  out: ShortEffects,
): ShortJournal {
  out.setTimer('wake', leaseMs ?? runLimits.leaseMs, true)
  const [claimedAtMs, progressMs] = [out.wallMs ?? 0, out.nowMs]
  return { ...job, stage: stages.running, owner, leaseMs: leaseMs ?? 0, claimedAtMs, progressMs }
}

/** The running job with what its function has returned. Undefined if only a full journal can record that value. */
export function withResult(job: ShortJournal, value: unknown): ShortJournal | undefined {
  if (value === undefined) return job
  const captured = tryCapture(value as Json, maxValueDepth)
  if (captured instanceof Unstorable || captured.bytes > maxPayloadLength) return undefined
  const result = encodePayload({ value: captured.value })
  if (job.args.length + result.length > maxPayloadLength) return undefined
  return { ...job, result, payloadBytes: job.payloadBytes + storedSizeOf(captured.value) }
}

export function onCompleted(job: ShortJournal, out: ShortEffects): ShortJournal {
  out.cancelTimer('wake')
  out.cancelTimer('deadline')
  out.retain(periodOf(job))
  return { ...job, stage: stages.completed, endedAtMs: out.wallMs ?? 0, progressMs: out.nowMs }
}

export function periodOf({ retainMs, hasGeneratedKey }: ShortJournal): Period {
  return retainMs || (hasGeneratedKey ? 'generatedKey' : 'chosenKey')
}

const revisions: Readonly<Record<Stage, number>> = { d: 1, a: 1, w: 2, r: 3, c: 4 }

/** [JB81] It throws only for a text that a raw write has stored. */
export function expand(job: ShortJournal): StoredJournal {
  const { stage, id, order, owner, startedAtMs, progressMs, hasGeneratedKey } = job
  const { step, hasOnFailure, retention }: Definition = JSON.parse(job.definition)
  const options: Options = JSON.parse(job.options || '{}')
  const { value: args = null, trace } = decodePayload(job.args)
  const queue = { name: job.queue, key: job.queueKey, priority: job.priority }
  const definition = [job.queue === '' ? step : { ...step, queue }]
  const at = (wallMs: number): RunEffects => ({ ...noEffects, wallMs, order: () => order })
  const out = at(startedAtMs)
  const revision = revisions[stage]
  const started = startRun({ args, definition, hasOnFailure, retention, hasGeneratedKey, ...options }, out)
  const journal: StoredJournal = Object.assign(started, { id, revision, startedAtMs, progressMs })
  if (trace !== undefined && stage !== stages.completed) journal.trace = trace
  if (revision < revisions.w) return journal
  if (options.atMs !== undefined) transition(journal, { type: 'wait' }, out)
  else if (options.delayMs !== undefined) transition(journal, { type: 'wake' }, out)
  if (stage === stages.waiting) return job.queue === '' ? Object.assign(journal, { readyAt: order }) : journal
  if (job.queue !== '') transition(journal, { type: 'admit', queuedAt: order }, out)
  transition(journal, { type: 'claim', owner, definition, leaseMs: job.leaseMs }, at(job.claimedAtMs))
  if (stage === stages.running) return journal
  const { value: result } = decodePayload(job.result)
  transition(journal, { type: 'succeeded', owner, attempt: 1, result }, at(job.endedAtMs))
  return Object.assign(journal, { endedAtMs: job.endedAtMs })
}

/** [JB82] What `headOf` returns for the expanded journal. */
export function shortHeadOf(type: string, job: ShortJournal): JournalHead {
  const { stage, queue, queueKey: key, priority, order, isGrantable } = job
  const head: JournalHead = { state: 'running', atMs: job.startedAtMs }
  if (job.hasGeneratedKey) head.hasGeneratedKey = true
  if (queue !== '') head.mayUseQueue = true
  if (stage === stages.delayed) head.stalledSince = 'wake'
  else if (stage === stages.dated) head.state = 'waiting'
  else if (stage === stages.running) {
    head.stalledSince = job.progressMs
    if (queue !== '') head.tickets = [{ queue, key, status: 'running' }]
  } else if (stage === stages.completed) {
    const expiresWhole = periodOf(job) === 'generatedKey'
    head.state = 'completed'
    head.atMs = job.endedAtMs
    head.retains = expiresWhole ? 'run' : 'result'
    head.retainedBytes = expiresWhole ? 0 : job.payloadBytes
  } else {
    const lane = `${laneOfJob(type)}@0`
    if (queue === '') {
      head.stalledSince = job.progressMs
      head.ready = { lane, priority, isRetry: false, order }
    } else {
      head.state = 'waiting'
      head.tickets = [{ queue, key, status: 'waiting', waiting: { lane, priority, order, isGrantable } }]
    }
  }
  return head
}

/** Each field ends with a line break, which neither names nor JSON contain. All numbers are stored as natural ones. */
export function encodeShortJournal(job: ShortJournal): { readonly $sagaJob: string } {
  const { stage, id, queue, queueKey, owner, definition, options, args, result } = job
  const flags = `${Number(job.isGrantable)}\n${Number(job.hasGeneratedKey)}`
  const numbers = [
    job.priority + maxPriority,
    job.retainMs,
    job.leaseMs,
    job.payloadBytes,
    job.order,
    job.progressMs,
    job.startedAtMs,
    job.claimedAtMs,
    job.endedAtMs,
    // From 1e21 on, a number would be written with an exponent.
  ].map(number => Math.min(Math.max(0, Math.ceil(number)), Number.MAX_SAFE_INTEGER))
  const texts = [id, queue, queueKey, owner, definition, options, args, result]
  return { $sagaJob: [stage, flags, ...numbers, ...texts, ''].join('\n') }
}

/** Undefined unless the state has a short journal. It is much cheaper than `shortJournalIn`. */
export function stageIn(state: object): Stage | undefined {
  const text = (state as { readonly $sagaJob?: unknown }).$sagaJob
  return typeof text === 'string' ? (text[0] as Stage) : undefined
}

/** Every replica decodes a row twice for each write, and `split` and `Number` would take five times as long. */
export function shortJournalIn(state: object): ShortJournal | undefined {
  const stored = (state as { readonly $sagaJob?: unknown }).$sagaJob
  if (typeof stored !== 'string') return undefined
  let at = 0
  const text = (): string => {
    const start = at
    at = stored.indexOf('\n', start) + 1 || stored.length + 1
    return stored.slice(start, at - 1)
  }
  const natural = (): number => {
    let number = 0
    for (let unit = stored.charCodeAt(at++); unit >= 48; unit = stored.charCodeAt(at++))
      number = 10 * number + (unit - 48)
    return Math.min(number, Number.MAX_SAFE_INTEGER)
  }
  const job = {
    stage: text() as Stage,
    isGrantable: natural() === 1,
    hasGeneratedKey: natural() === 1,
    priority: natural() - maxPriority,
    retainMs: natural(),
    leaseMs: natural(),
    payloadBytes: natural(),
    order: natural(),
    progressMs: natural(),
    startedAtMs: natural(),
    claimedAtMs: natural(),
    endedAtMs: natural(),
    id: text(),
    queue: text(),
    queueKey: text(),
    owner: text(),
    definition: text(),
    options: text(),
    args: text(),
    result: text(),
  }
  return at === stored.length ? job : undefined
}
