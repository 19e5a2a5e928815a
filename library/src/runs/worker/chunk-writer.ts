/** Collects the jobs that one transaction starts, and writes them as chunks (../jobs/SPEC.md, JB70). */
import { defaultSessionLimits } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { type ChunkActors, changeChunk, createChunk } from '../jobs/model/chunk-actor.ts'
import {
  type Chunk,
  type ChunkPlace,
  type ChunkStart,
  chunkKeyFor,
  chunkLimits,
  chunkType,
  jobKey,
} from '../jobs/model/chunks.ts'
import type { StartOptions } from '../jobs/model/definition.ts'
import type { Saga, Step } from '../journal/definition.ts'
import type { Start } from '../journal/events.ts'
import { encodePayload } from '../journal/payload.ts'
import { storedTraceOf } from '../journal/step-spans.ts'
import { grantLimits, isGrantable } from '../queues/model/grants.ts'

/** A start that was validated, and has its place in its queue. */
export interface NewRun {
  readonly runType: Saga
  /** A job that joins a chunk gets another one. */
  readonly key: string
  readonly start: Start & { readonly place: NonNullable<Start['place']> }
  readonly options: StartOptions
  readonly span: CallSpan | undefined
  readonly orderedKey: string | undefined
  /** Set if it can start in a chunk. */
  readonly encodedArgs: string | undefined
}

export type NewJob = NewRun & { readonly encodedArgs: string }

export function fitsChunk(run: NewRun): run is NewJob {
  return run.encodedArgs !== undefined
}

/** Whether the definition and the options permit a chunk. A rate limit needs the claim of each worker (QU3, RT4). */
export function mayShareChunk({ specs: [step], steps }: Saga, options: StartOptions): boolean {
  if (step === undefined || !isGrantable(step)) return false
  const { rate, perKey } = (steps[step.name] as Step).queue?.limits ?? {}
  if (rate ?? perKey?.rate) return false
  for (const name in options) if (name !== 'priority' && options[name as 'key'] !== undefined) return false
  return true
}

/** Undefined if they are too large. */
export function chunkArgsOf({ args }: Start, span: CallSpan | undefined): string | undefined {
  const encodedArgs = encodePayload({ value: args, trace: span && storedTraceOf(span) })
  return encodedArgs.length <= grantLimits.jobBytes ? encodedArgs : undefined
}

export interface ChunkWriterPorts {
  readonly store: ChunkActors
  readonly settings: RecordSettings
  readonly environment: Pick<Environment, 'unique'>
  /** Gives the job a journal under this key. It calls `tx` before it awaits anything. */
  startAloneIn(tx: Transaction, job: NewJob, key: string): Promise<unknown>
}

interface OpenChunk {
  readonly key: string
  readonly first: NewJob
  readonly wallMs: number
  readonly orders: number[]
  readonly queueKeys: string[]
  readonly args: string[]
  argsLength: number
}

export class ChunkWriter {
  readonly #tx: Transaction
  readonly #ports: ChunkWriterPorts
  /** By the key of the job. */
  readonly #promotions = new Map<string, Promise<unknown>>()
  #chunks: OpenChunk[] = []
  #jobs = 0

  constructor(tx: Transaction, ports: ChunkWriterPorts) {
    this.#tx = tx
    this.#ports = ports
  }

  /** Returns the keys of these jobs of one queue. The clock of its group must be known. */
  add(jobs: readonly NewJob[]): string[] {
    const queue = jobs[0]?.start.definition[0]?.queue?.name ?? ''
    const wallMs = this.#ports.settings.wallMs(chunkType, chunkKeyFor(queue, '')) ?? 0
    return jobs.map(job => this.#add(job, queue, wallMs))
  }

  #add(job: NewJob, queue: string, wallMs: number): string {
    const { runType, start, encodedArgs } = job
    const { operations } = defaultSessionLimits
    if (++this.#jobs > operations)
      throw new Refused('tooLarge', 0, `a transaction can start at most ${operations} runs`)
    const last = this.#chunks.findLast(
      ({ first }) => first.runType === runType && first.start.priority === start.priority,
    )
    const fits =
      last &&
      last.args.length < chunkLimits.jobs &&
      last.argsLength + encodedArgs.length <= chunkLimits.argsLength
    const chunk = fits ? last : this.#open(job, queue, wallMs)
    chunk.orders.push(start.place(wallMs))
    chunk.queueKeys.push(start.definition[0]?.queue?.key ?? '')
    chunk.argsLength += encodedArgs.length
    return jobKey(chunk.key, chunk.args.push(encodedArgs) - 1)
  }

  #open(first: NewJob, queue: string, wallMs: number): OpenChunk {
    const key = chunkKeyFor(queue, this.#ports.environment.unique())
    const chunk = { key, first, wallMs, orders: [], queueKeys: [], args: [], argsLength: 0 }
    this.#chunks.push(chunk)
    return chunk
  }

  promote(key: string, { chunkKey, position }: ChunkPlace): Promise<unknown> {
    const promotion =
      this.#promotions.get(key) ??
      this.#create().then(() => changeChunk(this.#tx, this.#ports.store, chunkKey, { promoted: [position] }))
    this.#promotions.set(key, promotion)
    return promotion
  }

  /** [JB75] It rejects if a promotion stops halfway, because a commit would then lose that job. */
  flush(): Promise<unknown> {
    return Promise.all([this.#create(), ...this.#promotions.values()])
  }

  /** Later jobs go into further chunks. [JB70] A chunk takes two operations, which would be too many for a single job. */
  #create(): Promise<unknown> {
    const [tx, { store, startAloneIn }] = [this.#tx, this.#ports]
    return Promise.all(
      this.#chunks
        .splice(0)
        .map(open =>
          open.args.length > 1
            ? createChunk(tx, store, open.key, headOf(open), open.args)
            : startAloneIn(tx, open.first, jobKey(open.key, 0)),
        ),
    )
  }
}

function headOf({ first, wallMs, orders, queueKeys, argsLength }: OpenChunk): Chunk {
  const { definition, hasOnFailure, retention, priority } = first.start
  const step = definition[0] as ChunkStart['step']
  const queuedAt = orders[0] as number
  return {
    start: {
      type: first.runType.type,
      step: { ...step, queue: { ...step.queue, key: '' } },
      hasOnFailure,
      retention,
      priority,
    },
    startedAtMs: wallMs,
    queuedAt,
    size: orders.length,
    offsets: orders.every((order, at) => order === queuedAt + at)
      ? undefined
      : orders.map(order => order - queuedAt),
    queueKeys: queueKeys.some(key => key !== '') ? queueKeys : undefined,
    argsLength,
    waiting: orders.map((_, position) => position),
    leases: [],
    completions: [],
    results: {},
  }
}
