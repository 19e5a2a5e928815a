/** Reads the histories and streams of workflows. It needs neither their code nor write permission. */

import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { type Json, rangeError } from '@synod/runtime/protocol'
import { Pace, type TimeSlicer } from '../../data/budget/time-slices.ts'
import { entryPrefix, headIn } from '../../data/collections/model/format.ts'
import { ResultExpired } from '../../data/idempotency/model/records.ts'
import { checkKey, keyspace } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import type { Caller } from '../../data/model/environment.ts'
import { copyValue } from '../../data/model/values/value.ts'
import { readValues } from '../../data/queries/entries.ts'
import type { Store } from '../../data/store/store.ts'
import type { Saga } from '../journal/definition.ts'
import { SagaCommandRejected } from '../journal/errors.ts'
import { isTerminal, type Journal } from '../journal/journal.ts'
import { type StepStatus, stepStatus } from '../journal/status.ts'
import type { HistoryOptions, HistoryPage } from '../worker/control.ts'
import type { JournalStore, RunName } from '../worker/journal-store.ts'
import { lacksArgs } from './model/moved-args.ts'
import { labelOf, nameOf } from './model/operation-ids.ts'
import type { HistoryEntry, StreamEntry } from './model/state.ts'
import { bodyOf } from './model/transitions.ts'
import { identityOf, Replay, type Run } from './replay.ts'

/** The options of `stream`. */
export interface StreamOptions {
  /** Resumes after the value with this `index`. Default: from the oldest stored value. */
  readonly after?: number | null | undefined
  /** Ends the stream. */
  readonly signal?: AbortSignal | undefined
}

/** A value that a step has emitted. */
export interface Emitted<Value = unknown> {
  /** Its position in the stream of the run, starting at 0. */
  readonly index: number
  /** The ID of the step, like `model#3`. */
  readonly step: string
  /** A step that is retried or restarted emits again with a higher number. Discard the values of its earlier attempts. */
  readonly attempt: number
  /** The argument of `emit`. */
  readonly value: Value
}

export interface HistoryPorts {
  readonly store: Store
  readonly journals: JournalStore
  readonly slicer: TimeSlicer
  caller(): Promise<Caller>
}

interface Page<Entry> {
  readonly run: Run | undefined
  readonly from: number
  readonly entries: readonly Entry[]
}

const pageLimits = { entries: 500, bytes: 1 << 20 } as const
const streamRetryMs = 500

export class Histories {
  readonly #ports: HistoryPorts

  constructor(ports: HistoryPorts) {
    this.#ports = ports
  }

  /** The journal, and the entries from an index that depends on it. Throws `Unavailable` if they were deleted meanwhile. */
  async #page<Entry>(
    name: RunName,
    field: 'history' | 'stream',
    startOf: (run: Run) => number,
    limit: number = pageLimits.entries,
  ): Promise<Page<Entry>> {
    const { store, journals } = this.#ports
    const caller = await this.#ports.caller()
    const { row, group } = journals.locate(name)
    const read = async (): Promise<Row | undefined> =>
      ((await store.readRows([{ keyspace, key: row }], caller))[0]?.value ?? undefined) as Row | undefined
    const stored = await read()
    const run = group.journals.decode(row, stored) as Run | undefined
    if (run?.workflow === undefined) return { run: undefined, from: 0, entries: [] }
    const from = startOf(run)
    const head = headIn(stored?.collections, field)
    const offset = from - (head?.length ?? 0)
    const recent = ((field === 'history' && run.recent) || []) as readonly Entry[]
    if (from < 0) return { run, from, entries: [] }
    if (head === undefined || offset >= 0) return { run, from, entries: recent.slice(offset, offset + limit) }
    const bytes = (field === 'history' ? run.workflow : run.workflow.stream)?.bytes ?? 0
    const length = Math.min(limit, head.length - from, Math.ceil((pageLimits.bytes * head.length) / bytes))
    const indexes = Array.from({ length }, (_, at) => from + at)
    const entries = await readValues(store, entryPrefix(name.type, name.key, field), head, indexes, caller)
    if (entries.every(entry => typeof entry === 'object'))
      return {
        run,
        from,
        entries: [...(entries as Entry[]), ...(offset + entries.length === 0 ? recent : [])].slice(0, limit),
      }
    const subject = `the ${field} of workflow ${name.type} ${name.key}`
    if (headIn((await read())?.collections, field)?.generation !== head.generation)
      throw new Unavailable(`${subject} was cleared while it was read: retry`)
    throw new DefiniteError(`${subject} lacks entries: restore a backup, or cancel the run`)
  }

  /** The entries of `run` from an index. Throws `Unavailable` if the run has been replaced since. */
  async *entries(name: RunName, run: Run, start: number): AsyncGenerator<HistoryEntry> {
    const pace = new Pace(this.#ports.slicer)
    for (let from = start; from < run.workflow.length; ) {
      const page = await this.#page<HistoryEntry>(
        name,
        'history',
        () => from,
        Math.min(pageLimits.entries, run.workflow.length - from),
      )
      if (page.run === undefined || identityOf(page.run) !== identityOf(run) || page.entries.length === 0)
        throw new Unavailable(`workflow ${name.type} ${name.key} changed while its history was read: retry`)
      for (const entry of page.entries) {
        yield entry
        // The function is blocked between two entries, so a pause here cannot change the order of its replay.
        await pace.pause()
      }
      from += page.entries.length
    }
  }

  /** Since the latest restart. */
  async history(name: RunName, options: HistoryOptions = {}): Promise<HistoryPage> {
    checkOptions('history', options, { after: is.index, limit: is.limit(pageLimits.entries) })
    const [after, limit] = [options.after ?? -1, options.limit ?? 100]
    const { run, from, entries } = await this.#page<HistoryEntry>(
      name,
      'history',
      ({ workflow }) => workflow.start + after + 1,
      limit,
    )
    const steps: StepStatus[] = entries.map(entry => stepStatus(name.key, entry))
    return {
      steps,
      next: from + entries.length < (run?.workflow.length ?? 0) ? after + entries.length : undefined,
    }
  }

  /** The indexes of the entries that `restart({ from })` discards. Each is given by its ID, or by a name or label that occurs once. */
  async indexesOf(name: RunName, run: Run, from: readonly string[]): Promise<number[]> {
    const latest = new Map<
      string,
      { readonly index: number; readonly name: string; readonly obstacle: string | undefined }
    >()
    let index = 0
    for await (const entry of this.entries(name, run, 0))
      latest.set(entry.name, {
        index: index++,
        name: nameOf(entry),
        obstacle: obstacleToRerun(entry),
      })
    return from.map(given => {
      const ids = latest.has(given)
        ? [given]
        : [...latest.keys()].filter(id => labelOf(id) === given || latest.get(id)?.name === given)
      const found = ids.length === 1 ? latest.get(ids[0] as string) : undefined
      if (found !== undefined && found.obstacle === undefined) return found.index
      const problem = found
        ? `${given} ${found.obstacle}`
        : `its history has ${ids.length} operations named ${given}; use an ID, like ${ids.at(-1) ?? [...latest.keys()].at(-1) ?? 'charge#1'}`
      throw new SagaCommandRejected(`workflow ${name.type} ${name.key} was not restarted: ${problem}`)
    })
  }

  /** [WF5] Resolves to why this code cannot continue the run, if it cannot. */
  async check(runType: Saga, key: string): Promise<string | undefined> {
    const name = { type: runType.type, key }
    const run = (await this.#ports.journals.readWithArgs(name)) as Run | undefined
    if (run === undefined || isTerminal(run)) return undefined
    if ((run as Journal).workflow === undefined) return 'it was started as a saga'
    if (lacksArgs(run)) return 'its arguments are lost'
    const { version = 1 } = bodyOf(run)
    if (version > (runType.workflow?.version ?? 0))
      return `it has version ${version}, which is newer than this code`
    const replay = await Replay.start(runType, key, run, run.workflow.beganMs ?? run.startedAtMs ?? 0)
    try {
      for await (const entry of this.entries(name, run, 0)) await replay.deliver(entry)
    } catch (error) {
      const current = (await this.#ports.journals.read(name)) as Run | undefined
      if (current?.revision === run.revision || !(error instanceof Unavailable)) throw error
      return this.check(runType, key)
    }
    replay.checkOpen(run.workflow.open)
    for (const [id, { request }] of replay.compensable) {
      const undo =
        request?.kind === 'call' ? request.options.undo : request?.kind === 'change' && request.undo
      if (!undo) replay.park(`the history has an undo for ${id}, but the code has none`)
    }
    return replay.problem?.message
  }

  /** [WF10] It waits for a run that has not started, and through outages. */
  async *stream(name: RunName, options: StreamOptions = {}): AsyncGenerator<Emitted<Json>, void, undefined> {
    checkKey(name.type, name.key)
    checkOptions('stream', options, { after: is.index, signal: is.signal })
    const { journals, store } = this.#ports
    const { signal } = options
    let next = typeof options.after === 'number' ? options.after + 1 : undefined
    let changed = Promise.withResolvers<void>()
    let id: string | undefined
    let failure: { readonly error: unknown } | undefined
    const wake = (): void => changed.resolve()
    const onError = (error: unknown): void => {
      failure ??= { error }
      wake()
    }
    const ended = (): void =>
      onError(new Unavailable('this process is leaving its cluster: resume the stream with `after`'))
    const stops = [
      journals.subscribe(name, wake),
      journals.follow(name, onError),
      journals.locate(name).group.changeStream.follow({ skipped: wake, ended }),
    ]
    signal?.addEventListener('abort', wake)
    try {
      while (!signal?.aborted) {
        if (failure !== undefined) throw failure.error
        changed = Promise.withResolvers()
        const page = await this.#page<StreamEntry>(name, 'stream', ({ workflow }) =>
          next === undefined ? 0 : next - (workflow.stream?.start ?? 0),
        ).catch((error: unknown) => {
          if (!(error instanceof Unavailable)) throw error
          return store.environment.sleep(streamRetryMs)
        })
        if (page === undefined) continue
        const { run, from, entries } = page
        id ??= run?.id
        if (run?.id !== id || run?.argsDigest !== undefined)
          throw new ResultExpired(`workflow ${name.type} ${name.key}`)
        const { start = 0, length = 0 } = run?.workflow.stream ?? {}
        if (from < 0)
          throw rangeError(`continueAs has deleted the values of this stream before index ${start}`)
        next = start + from
        for (const entry of entries)
          if (!signal?.aborted) yield { index: next++, ...(copyValue(entry) as typeof entry) }
        if (next < length) continue
        if (run !== undefined && isTerminal(run)) return
        await changed.promise
      }
    } finally {
      signal?.removeEventListener('abort', wake)
      for (const stop of stops) stop()
    }
  }
}

function obstacleToRerun({ kind, state, isPage }: HistoryEntry): string | undefined {
  // [WF34] The later pages count from its keys and its size.
  if (isPage)
    return 'belongs to ctx.forEach, which would repeat or omit other actors: start another run instead'
  return kind === 'child' && state === 'done' ? 'is a completed child, which cannot run again' : undefined
}
