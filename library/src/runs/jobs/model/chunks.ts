/**
 * Jobs that start together share a _chunk_, and have no journal until they need one (../SPEC.md, JB70 to JB78). The head
 * of a chunk has the state of its jobs, and a second row has their arguments. Pure.
 */
import { placement } from '@synod/actors'
import { rowKey } from '../../../data/model/actors/keys.ts'
import { isFields, type Row, treeIn } from '../../../data/model/actors/row.ts'
import type { RunEffects, Start } from '../../journal/events.ts'
import type { RunRetention, StepSpec, Ticket } from '../../journal/journal.ts'
import type { StoredJournal } from '../../journal/journal-format.ts'
import { decodePayload } from '../../journal/payload.ts'
import { noEffects, startRun, transition } from '../../journal/transitions.ts'
import { slotsRow } from '../../queues/model/queue-actor.ts'

export const chunkType = 'synod.chunk'
export const chunkArgsType = 'synod.chunk-args'

export const chunkLimits = {
  /** Each lease and each completion rewrites the head. A position has two digits. */
  jobs: 100,
  /** Of all arguments. Each promotion rewrites them. */
  argsLength: 32 << 10,
  /** Of all results. A job whose result does not fit gets a journal. */
  resultsLength: 16 << 10,
} as const

/** What the jobs of a chunk have in common. */
export interface ChunkStart {
  readonly type: string
  /** Its ticket has no key. */
  readonly step: StepSpec & { readonly queue: Ticket }
  readonly hasOnFailure?: boolean | undefined
  readonly retention?: RunRetention | undefined
  readonly priority?: number | undefined
}

/** The first attempts of the jobs that one admission has given to one worker. */
export interface ChunkLease {
  readonly owner: string
  readonly durationMs: number
  /** In Unix milliseconds. */
  readonly startedAtMs: number
  /** By the clock of the group. */
  readonly endsAtMs: number
  positions: number[]
  /** Its timer has fired. */
  isExpired?: true
}

/** The jobs of one lease that one commit has completed. */
export interface Completion {
  readonly startedAtMs: number
  readonly endedAtMs: number
  positions: number[]
}

/** A position that is in none of the lists belongs to a job that has a journal, or no longer exists. */
export interface Chunk {
  readonly start: ChunkStart
  /** In Unix milliseconds. */
  readonly startedAtMs: number
  /** How many jobs it had at the start. */
  readonly size: number
  /** [QU4] The time of the first ticket. */
  readonly queuedAt: number
  /** By position: how much later each ticket is, unless they are consecutive. */
  readonly offsets?: readonly number[] | undefined
  /** By position: the keys of the tickets, if they have any. That of a job which has left the chunk is empty. */
  queueKeys?: readonly string[] | undefined
  /** The length of the arguments at the start. */
  readonly argsLength: number
  /** In ascending order. */
  waiting: number[]
  leases: ChunkLease[]
  completions: Completion[]
  /** By position: the encoded results that are not undefined. */
  results: Record<number, string>
  /** The jobs whose retention has ended, until their arguments are dropped. */
  expired?: number[] | undefined
}

/** The part of a chunk that concerns one job. */
export interface ChunkedJob extends Pick<Chunk, 'start' | 'startedAtMs' | 'queuedAt'> {
  readonly key: string
  readonly queueKey: string
  readonly lease?: Omit<ChunkLease, 'positions'> | undefined
  readonly completion?: Omit<Completion, 'positions'> | undefined
  readonly result?: string | undefined
}

/** [JB71] The prefix places the chunk, and the journals of its jobs, in the group of the queue's state. */
export function chunkKeyFor(queue: string, unique: string): string {
  return `${placement(slotsRow(queue)).toString(16).padStart(8, '0')}~${unique}`
}

export function jobKey(chunkKey: string, position: number): string {
  return `${chunkKey}.${position < 10 ? '0' : ''}${position}`
}

export interface ChunkPlace {
  readonly chunkKey: string
  readonly position: number
}

const jobKeyForm = /^([0-9a-f]{8}~[^/]+)\.(\d\d)$/

/** Undefined if no chunk can have a job with this key. */
export function placeOf(key: string): ChunkPlace | undefined {
  const match = key[8] === '~' ? jobKeyForm.exec(key) : null
  return match === null ? undefined : { chunkKey: match[1] as string, position: Number(match[2]) }
}

export function chunkRow(chunkKey: string): string {
  return rowKey(chunkType, chunkKey)
}

export function chunkArgsRow(chunkKey: string): string {
  return rowKey(chunkArgsType, chunkKey)
}

const rowSuffix = `/${chunkType}`

/** Undefined unless the row is the head of a chunk. */
export function chunkKeyIn(row: string): string | undefined {
  const length = row.length - rowSuffix.length
  return row.endsWith(rowSuffix) && row.indexOf('/') === length ? row.slice(0, length) : undefined
}

/** The row may hold any JSON value (AP37). */
export function chunkIn(row: Row | null | undefined): Chunk | undefined {
  const chunk = (treeIn(row) as { readonly $chunk?: Chunk }).$chunk
  return isFields(chunk?.start?.step?.queue) && Array.isArray(chunk.waiting) ? chunk : undefined
}

/** By position: the encoded payloads. That of a job which has left the chunk is empty. */
export function argsIn(row: Row | null | undefined): readonly string[] {
  return (treeIn(row) as { readonly args?: string[] }).args ?? []
}

/** Undefined if the job has left the chunk. */
export function jobIn(chunk: Chunk | undefined, { chunkKey, position }: ChunkPlace): ChunkedJob | undefined {
  if (chunk === undefined) return undefined
  const lease = chunk.leases.find(({ positions }) => positions.includes(position))
  const completion = chunk.completions.find(({ positions }) => positions.includes(position))
  if (lease === undefined && completion === undefined && !chunk.waiting.includes(position)) return undefined
  return {
    key: jobKey(chunkKey, position),
    start: chunk.start,
    startedAtMs: chunk.startedAtMs,
    queuedAt: queuedAtOf(chunk, position),
    queueKey: queueKeyOf(chunk, position),
    lease: lease && withoutPositions(lease),
    completion: completion && withoutPositions(completion),
    result: chunk.results[position],
  }
}

/** Empty unless the row is the head of a chunk. */
export function jobsIn(row: string, value: unknown): ChunkedJob[] {
  const [chunkKey, chunk] = [chunkKeyIn(row), chunkIn(value as Row)]
  if (chunkKey === undefined || chunk === undefined) return []
  return Array.from(
    { length: chunk.size },
    (_, position) => jobIn(chunk, { chunkKey, position }) ?? [],
  ).flat()
}

/** Whether the job waits or runs in the chunk. */
export function isOpenIn(chunk: Chunk | undefined, position: number): boolean {
  if (chunk === undefined) return false
  return (
    chunk.waiting.includes(position) || chunk.leases.some(({ positions }) => positions.includes(position))
  )
}

function withoutPositions<Jobs extends { positions: number[] }>({
  positions: _,
  ...rest
}: Jobs): Omit<Jobs, 'positions'> {
  return rest
}

export function queuedAtOf({ queuedAt, offsets }: Chunk, position: number): number {
  return queuedAt + (offsets?.[position] ?? position)
}

export function queueKeyOf({ queueKeys }: Chunk, position: number): string {
  return queueKeys?.[position] ?? ''
}

/**
 * [JB72] The journal that the job would have. It comes from the same transitions, so `out` receives the timers of that journal.
 * Without `encodedArgs`, its arguments are null.
 */
export function journalOf(job: ChunkedJob, encodedArgs?: string, out: RunEffects = noEffects): StoredJournal {
  const { key, startedAtMs, queuedAt, queueKey, lease, completion } = job
  const { step, hasOnFailure, retention, priority } = job.start
  const { value: args = null, trace } = decodePayload(encodedArgs)
  const definition = [{ ...step, queue: { ...step.queue, key: queueKey } }]
  const start: Start = { args, definition, hasOnFailure, retention, priority, hasGeneratedKey: true }
  const at = (wallMs: number): RunEffects => ({ ...out, wallMs, order: () => queuedAt })
  const journal: StoredJournal = Object.assign(startRun(start, at(startedAtMs)), {
    id: key,
    revision: 1,
    startedAtMs,
  })
  if (trace !== undefined && completion === undefined) journal.trace = trace
  const attempt = lease ?? completion
  if (attempt === undefined) return journal
  const owner = lease?.owner ?? key
  transition(journal, { type: 'admit', queuedAt }, out)
  transition(
    journal,
    { type: 'claim', owner, definition, leaseMs: lease?.durationMs },
    at(attempt.startedAtMs),
  )
  if (lease?.isExpired) transition(journal, { type: 'wake' }, out)
  journal.revision += 1
  if (completion === undefined) return journal
  const { endedAtMs } = completion
  const result = decodePayload(job.result).value
  transition(journal, { type: 'succeeded', owner, attempt: 1, result }, at(endedAtMs))
  return Object.assign(journal, { endedAtMs, revision: journal.revision + 1 })
}

/** The rows that can hold a run, in the order of `journalIn`. They are in one group, so one read returns them atomically. */
export function rowsOfRun(type: string, key: string): string[] {
  const place = placeOf(key)
  const own = rowKey(type, key)
  return place === undefined ? [own] : [own, chunkRow(place.chunkKey), chunkArgsRow(place.chunkKey)]
}

/** The journal of a job whose own row does not exist. Without `args`, its arguments are null. */
export function chunkedJournal(
  type: string,
  key: string,
  head: Row | undefined,
  args?: Row | undefined,
): StoredJournal | undefined {
  const place = placeOf(key)
  const job = place && jobIn(chunkIn(head), place)
  return job?.start.type === type ? journalOf(job, argsIn(args)[place?.position as number]) : undefined
}
