/** The recordings of a production node: five files in its data folder, and the work that keeps them useful. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeId } from '../address.ts'
import { type AlignedInterval, alignedInterval } from '../aligned-interval.ts'
import type { LinkStatus } from '../mesh/options.ts'
import { monotonicMs, PreciseClock, wallMs } from '../node/clock.ts'
import { Changes } from './changes.ts'
import { archiveCrashTail } from './crash-tail.ts'
import { type EdgeRequest, writeRequest } from './edge-request.ts'
import { EventLog, nodeEventLogSize } from './event-log.ts'
import { excerpt, type Position } from './excerpt.ts'
import { BlockWriter } from './format/block-writer.ts'
import { writeNote } from './note.ts'
import { Recorder } from './recorder.ts'
import { Retention } from './retention.ts'
import { RingFile } from './ring-file.ts'
import { type MessageSubjects, SubjectWriter } from './subjects.ts'
import { type KeepMessage, TraceArchiver } from './trace-archiver.ts'

const kibibyte = 1 << 10
const mebibyte = 1 << 20

/** Sizes of the files. Together they take 88 MB, and the tape 8 MB. */
const sizes = {
  detail: { blockBytes: mebibyte, blocks: 32 },
  requests: { blockBytes: 128 * kibibyte, blocks: 128 },
  kept: { blockBytes: 256 * kibibyte, blocks: 128 },
  values: { blockBytes: 128 * kibibyte, blocks: 64 },
} as const
export type RecordingName = keyof typeof sizes | 'tape'
export const recordingNames: readonly RecordingName[] = ['detail', 'requests', 'kept', 'tape', 'values']

export interface RecordingOptions {
  readonly node: NodeId
  readonly folder: string
  /** Default: true. */
  readonly recordValues?: boolean | undefined
  readonly subjects: MessageSubjects
  readonly links: () => readonly LinkStatus[]
  readonly tellOthers: (message: KeepMessage) => void
}

/** Notes after which everything around them is kept. */
const matters: ReadonlySet<string> = new Set(['leads', 'lost the lead', 'fault', 'link down'])

/** Even with every character escaped, it fits a note. */
const maxErrorLength = 300
const workEveryMs = 1_000
const clocksEveryMs = 10_000

export class Recordings {
  readonly recorder: Recorder
  readonly keeper: TraceArchiver
  readonly retention = new Retention(wallMs() - monotonicMs())
  readonly files: Readonly<Record<keyof typeof sizes, RingFile>>
  readonly tape: EventLog
  /** Removes credentials from the text of an error. */
  redact = (text: string): string => text
  readonly #detail: BlockWriter
  readonly #requests: BlockWriter
  readonly #archive: BlockWriter
  readonly #values: BlockWriter
  readonly #subject: SubjectWriter
  readonly #links: () => readonly LinkStatus[]
  readonly #work: AlignedInterval
  #clocksAt = 0
  #isFlushQueued = false
  /** Of the archiver, as far as the retention knows. */
  #scannedRecords = 0

  constructor({ node, folder, subjects, links, tellOthers, recordValues = true }: RecordingOptions) {
    if (!recordValues) writeFileSync(join(folder, 'values.rec'), '', { mode: 0o600 })
    const id = randomBytes(8).toString('hex')
    const precise = new PreciseClock()
    const clock = { monotonicMs, wallMs: (atMs: number) => precise.wallMs(atMs) }
    const about = () => ({ node, process: id, clocks: this.#clocks() })
    const open = (name: keyof typeof sizes) =>
      new RingFile(join(folder, `${name}.rec`), sizes[name].blockBytes, sizes[name].blocks)
    const begin = (file: RingFile, first = file.next) =>
      new BlockWriter({ words: file.blockBytes / 4, first, clock, sink: file, about })
    this.#links = links
    const { detail, requests, kept, values } = {
      detail: open('detail'),
      requests: open('requests'),
      kept: open('kept'),
      values: open('values'),
    }
    this.files = { detail, requests, kept, values }
    this.tape = new EventLog(join(folder, 'tape.rec'), 'node', about)
    const hasDied = archiveCrashTail(detail, kept)
    this.#detail = begin(detail)
    // After all microtasks, so that a turn shares its write with the requests that it has ended.
    const afterMicrotasks = (write: () => void): void => queueMicrotask(() => process.nextTick(write))
    this.recorder = new Recorder(this.#detail, subjects, monotonicMs, afterMicrotasks)
    this.#requests = begin(requests)
    this.#subject = new SubjectWriter(this.#requests)
    this.#archive = begin(kept, kept.next + (hasDied ? 1 : 0))
    this.#values = begin(values)
    const changes = new Changes()
    if (recordValues) this.recorder.changes = changes
    const ports = {
      detail,
      archive: this.#archive,
      changes,
      values: this.#values,
      first: detail.next,
      monotonicMs,
      tellOthers,
    }
    this.keeper = new TraceArchiver(ports)
    this.recorder.noted = name => {
      if (!matters.has(name)) return
      this.keeper.keepAround(monotonicMs())
      this.retention.troubled(monotonicMs())
    }
    this.#work = alignedInterval(() => this.#tick(), workEveryMs)
  }

  /** A request at an edge of this node has ended. */
  ended(request: EdgeRequest): void {
    if (!this.recorder.isOn) return
    this.recorder.request(request)
    writeRequest(this.#requests, this.#subject, request)
    const kind = this.retention.keeps(request)
    if (kind === undefined) return
    const { event, beganMs, endedMs, describeError } = request
    this.keeper.keep(
      kind,
      event,
      beganMs,
      endedMs,
      request.label === undefined ? undefined : request.transaction,
    )
    if (describeError === undefined || this.recorder.changes === undefined) return
    const error = this.redact(describeError()).slice(0, maxErrorLength).toWellFormed()
    writeNote(this.#values, event, endedMs, '', 'call failed', { event, error })
  }

  /**
   * Writes the records of the ended requests in a microtask. A response that is sent from a later microtask can
   * therefore be traced even if the process dies right after it.
   */
  flushSoon(): void {
    if (this.#isFlushQueued) return
    this.#isFlushQueued = true
    queueMicrotask(() => {
      this.#isFlushQueued = false
      this.recorder.flush()
      this.#requests.flush()
    })
  }

  /** The blocks of a recording that overlap this time, by the node's wall clock, oldest first. */
  read(name: RecordingName, fromMs: number, toMs: number, after?: Position): Iterable<Uint8Array> {
    this.#requests.flush()
    this.recorder.flush()
    if (name === 'tape') return this.tape.read(fromMs, toMs, after)
    return excerpt(this.files[name], fromMs, toMs, after)
  }

  /** [PG7] Durably deletes the recordings that can contain keys or values. Call it between turns. */
  async purge(): Promise<void> {
    this.recorder.flush()
    this.recorder.changes?.clear()
    this.keeper.dropCachedBlocks()
    for (const block of [this.#detail, this.#requests, this.#archive, this.#values]) block.discard()
    // The gap in the sequence numbers shows a reader that it may have missed requests.
    this.#requests.discard()
    const files = Object.values(this.files)
    for (const file of files) file.clear()
    await Promise.all(files.map(file => file.sync()))
  }

  stop(): void {
    this.#work.stop()
    for (const block of [this.#requests, this.#archive, this.#values]) block.flush()
    this.recorder.flush()
  }

  /** Releases the timer and the files without writing. */
  close(): void {
    this.#work.stop()
    for (const file of [...Object.values(this.files), this.tape]) file.close()
  }

  #tick(): void {
    this.retention.nodes = this.#links().length + 1
    this.#requests.flush()
    this.recorder.flush()
    for (const block of [this.#detail, this.#requests, this.#archive]) block.followWallClock()
    this.retention.scanned(this.keeper.scannedRecords - this.#scannedRecords, monotonicMs())
    this.#scannedRecords = this.keeper.scannedRecords
    void this.keeper.work()
    if (monotonicMs() - this.#clocksAt < clocksEveryMs) return
    this.#clocksAt = monotonicMs()
    this.recorder.note('', 'clocks', this.#clocks())
    writeNote(this.#archive, 0, this.#clocksAt, '', 'clocks', this.#clocks())
  }

  #clocks(): Record<string, { offsetMs: number; errorMs: number }> {
    const known = this.#links().flatMap(({ peer, clock }) =>
      clock === undefined ? [] : [[peer, clock] as const],
    )
    return Object.fromEntries(known)
  }
}

/** The same from the files of a process that may be gone. */
export function* readRecording(
  folder: string,
  name: RecordingName,
  fromMs: number,
  toMs: number,
  after?: Position,
): Iterable<Uint8Array> {
  const { blockBytes, blocks } = name === 'tape' ? nodeEventLogSize : sizes[name]
  const file = RingFile.openForReading(join(folder, `${name}.rec`), blockBytes, blocks)
  if (file === undefined) return
  try {
    yield* excerpt(file, fromMs, toMs, after)
  } finally {
    file.close()
  }
}
