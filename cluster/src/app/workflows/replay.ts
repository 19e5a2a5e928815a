/** [WF1] Runs the function of a workflow against its history. It has no effects, and live execution uses it too. */
import { createHash } from 'node:crypto'
import { type Json, withoutUndefined } from '@synod/runtime/protocol'
import { detached } from '../../client/tracing.ts'
import { asWorkflow, currentWorkflow } from '../calls/nested-calls.ts'
import type { Saga } from '../model/sagas/definition.ts'
import { Impossible, MisplacedContext, messageOf, StepFailed, storedError } from '../model/sagas/errors.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { bodyName, type HistoryEntry, type Operation, type StoredError } from '../model/workflows/state.ts'
import type { WorkflowJournal } from '../model/workflows/transitions.ts'
import { untilBlocked } from './activation.ts'
import { contextFor, type Request, requirePayload } from './context.ts'
import { EarlierRuns } from './earlier-runs.ts'

export type Run = StoredJournal & WorkflowJournal

export type Pending<Kind = Request['kind']> = Extract<Request, { readonly kind: Kind }> & {
  readonly settle: PromiseWithResolvers<unknown>
  readonly requestedAt: number
}

export type Ending =
  | { readonly type: 'complete'; readonly result: Json | undefined }
  | { readonly type: 'continue'; readonly args: Json }
  | { readonly type: 'fail'; readonly step: string; readonly error: StoredError }

/** [WF12] `request` is missing if the code does not match the history. */
export interface Compensable {
  readonly index: number
  readonly entry: HistoryEntry
  readonly request: Request | undefined
}

const kindNames = {
  call: 'step',
  change: 'transaction',
  wait: 'wait',
  child: 'child',
  workflow: 'workflow',
} as const

/** Replays with the same identity are of the same execution of the function. */
export function identityOf({ id, workflow: { epoch, start }, restarts = 0 }: Run): string {
  return `${id} ${epoch} ${start} ${restarts}`
}

export class Replay {
  readonly saga: Saga
  readonly identity: string
  readonly beganMs: number
  /** By ID, in the order of the requests. Transactions are separate, because they are never open. */
  readonly pending = new Map<string, Pending<'call' | 'wait' | 'child'>>()
  readonly changes = new Map<string, Pending<'change'>>()
  readonly compensable = new Map<string, Compensable>()
  /** The pending sleeps, with their dates. */
  readonly sleeps = new Map<string, number>()
  readonly earlier: EarlierRuns
  /** The number of entries that it has seen. */
  position = 0
  ending: Ending | undefined
  /** [WF3] Why the run must park. */
  problem: StoredError | undefined
  readonly #start: number
  readonly #occurrences = new Map<string, number>()
  /** The entries that wait for an operation with a lower rank, by rank. */
  readonly #held: { readonly rank: number; readonly entry: HistoryEntry; readonly request: Pending }[] = []
  #nowMs: number
  #isActive = false

  private constructor(saga: Saga, run: Run, beganMs: number) {
    this.saga = saga
    this.identity = identityOf(run)
    this.beganMs = beganMs
    this.#nowMs = beganMs
    this.earlier = new EarlierRuns(run.workflow.failedStep)
    this.#start = run.workflow.start
  }

  /** Runs the function until it first blocks. */
  static async start(saga: Saga, key: string, run: Run, beganMs: number): Promise<Replay> {
    const replay = new Replay(saga, run, beganMs)
    await replay.#activate(() => detached(() => asWorkflow(replay, () => void replay.#run(key, run))))
    return replay
  }

  async #run(key: string, { id, args, steps: [body], workflow: { epoch } }: Run): Promise<void> {
    let uuids = 0
    const ctx = contextFor({
      saga: this.saga,
      key,
      version: body?.version as number,
      enter: method => this.#enter(method),
      request: (name, request) => this.#request(name, request),
      now: () => this.#nowMs,
      uuid: () => uuidOf(`${id} ${epoch} ${uuids++}`),
      continueAs: next => this.#end({ type: 'continue', args: next }),
    })
    try {
      const value = await this.saga.workflow?.run(ctx, withoutUndefined(args) as never)
      this.#end({
        type: 'complete',
        result: requirePayload(value, `the result of workflow ${this.saga.type}`),
      })
    } catch (error) {
      if (error instanceof StepFailed)
        this.#end({
          type: 'fail',
          step: error.step,
          error: { ...storedError(error), stack: error.cause.stack },
        })
      else if (error instanceof Impossible)
        this.#end({
          type: 'fail',
          step: error.cause instanceof StepFailed ? error.cause.step : bodyName,
          error: storedError(error),
        })
      else {
        const stored = storedError(error)
        const hint = stored.name === 'Error' ? '. To fail and compensate the run, throw Impossible' : ''
        this.problem ??= {
          ...stored,
          message: messageOf(`the function threw ${stored.name}: ${stored.message}${hint}`),
        }
      }
    }
  }

  #end(ending: Ending): void {
    if (this.#isActive) this.ending ??= ending
    else this.park(foreignAwait)
  }

  /** [WF4] */
  #enter(method: string): void {
    if (currentWorkflow() !== this) throw new MisplacedContext(method)
    if (!this.#isActive) this.park(foreignAwait)
  }

  #request(name: string, request: Request): Promise<never> {
    const occurrence = (this.#occurrences.get(name) ?? 0) + 1
    this.#occurrences.set(name, occurrence)
    const settle = Promise.withResolvers<unknown>()
    // The function may await it only after later entries.
    settle.promise.catch(() => undefined)
    const [id, requestedAt] = [`${name}#${occurrence}`, this.position]
    if (request.kind === 'change') this.changes.set(id, { ...request, settle, requestedAt })
    else this.pending.set(id, { ...request, settle, requestedAt })
    if (request.kind === 'wait' && request.accepts === undefined)
      this.sleeps.set(id, request.atMs ?? this.#nowMs + (request.delayMs ?? 0))
    this.earlier.onRequested(id)
    return settle.promise as Promise<never>
  }

  /** Shows the next entry to the function, and resolves when that blocks again. */
  async deliver(entry: HistoryEntry): Promise<void> {
    const index = this.position++
    if (index < this.#start) return this.earlier.add(entry, index)
    const request = this.#match(entry, `entry ${index - this.#start} of the history is`)
    if (entry.undo !== undefined && entry.state !== 'rejected')
      this.compensable.set(entry.name, { index, entry, request })
    if (request === undefined) return
    this.pending.delete(entry.name)
    this.changes.delete(entry.name)
    this.sleeps.delete(entry.name)
    this.#nowMs = Math.max(this.#nowMs, entry.closedMs)
    await (this.earlier.size === 0 ? this.#show(entry, request) : this.#showInEarlierOrder(entry, request))
  }

  /**
   * [WF14] The IDs in parallel branches depend on the order of results. In another order, a branch would reuse the result of
   * another branch. New waits are not held back, because they may be timeouts.
   */
  async #showInEarlierOrder(entry: HistoryEntry, request: Pending): Promise<void> {
    const held = this.#held
    const rank = this.earlier.rank(entry.name) ?? (entry.kind === 'wait' ? -1 : Number.POSITIVE_INFINITY)
    held.splice(held.findLastIndex(one => one.rank <= rank) + 1, 0, { rank, entry, request })
    for (let next = held[0]; next !== undefined && !this.#awaitsRankBelow(next.rank); next = held[0]) {
      held.shift()
      await this.#show(next.entry, next.request)
    }
  }

  #awaitsRankBelow(rank: number): boolean {
    for (const requests of [this.changes, this.pending])
      for (const id of requests.keys()) if ((this.earlier.rank(id) ?? rank) < rank) return true
    return false
  }

  async #show(entry: HistoryEntry, request: Pending): Promise<void> {
    // [WF11] What the function left running must not continue, or cause unhandled rejections.
    if (this.ending !== undefined) return
    const { name, thrown, state, result, received } = entry
    this.earlier.onShown(entry)
    await this.#activate(() => {
      const value = withoutUndefined(result)
      if (thrown !== undefined) request.settle.reject(new StepFailed(name, thrown, state !== 'rejected'))
      else
        request.settle.resolve(
          request.kind === 'wait' && request.isNamed && received ? { name: received, value } : value,
        )
    })
  }

  /** [WF3] Call it at the end of the history. */
  checkOpen(open: readonly Operation[]): void {
    for (const operation of open) this.#match(operation, 'the run is waiting for')
    if (this.ending === undefined && this.pending.size + this.changes.size === 0) this.park(foreignAwait)
  }

  #match({ name, kind, accepts, child }: Operation, recorded: string): Pending | undefined {
    const request = this.pending.get(name) ?? this.changes.get(name)
    const isSame =
      request?.kind === kind &&
      (request.kind !== 'wait' || request.accepts?.join() === accepts?.join()) &&
      (request.kind !== 'child' || request.saga.type === child?.type)
    if (isSame) return request
    const detail = child?.type ?? accepts?.join(' or ')
    this.park(
      `${recorded} ${describe(kind, name, detail)}, but the code ${this.summary}: restore it, or test ctx.version`,
    )
    return undefined
  }

  /** What the function wants next. */
  get summary(): string {
    if (this.ending !== undefined) return `ends (${this.ending.type})`
    const all = [...this.changes, ...this.pending]
    const names = all
      .slice(0, 3)
      .map(([id, one]) =>
        describe(
          one.kind,
          id,
          one.kind === 'child' ? one.saga.type : one.kind === 'wait' ? one.accepts?.join(' or ') : undefined,
        ),
      )
    return `requests ${names.join(', ') || 'nothing'}${all.length > 3 ? ` and ${all.length - 3} more` : ''}`
  }

  /** [WF4] Equal for two replays of a deterministic function. */
  get fingerprint(): string {
    const { ending } = this
    return JSON.stringify([
      [...this.pending.keys(), ...this.changes.keys()],
      ending?.type === 'fail' ? ending.step : ending,
    ])
  }

  park(message: string): void {
    this.problem ??= { name: 'Error', message: messageOf(message) }
  }

  async #activate(resume: () => void): Promise<void> {
    // `untilBlocked` must be called from a microtask.
    await undefined
    this.#isActive = true
    const blocked = untilBlocked()
    resume()
    await blocked
    this.#isActive = false
  }
}

const foreignAwait =
  'the function awaits something that is not an operation of ctx: move I/O into ctx.step, and use ctx.sleep'

function describe(kind: Operation['kind'], id: string, detail: string | undefined): string {
  return `${kindNames[kind]} ${id}${detail === undefined ? '' : ` (${detail})`}`
}

function uuidOf(seed: string): string {
  const hex = createHash('sha256').update(seed).digest('hex')
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`
}
