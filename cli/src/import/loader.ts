/** Checks the staged records against the cluster, and writes them lane by lane (README.md describes the protocol). */
import {
  isConstraintKey,
  isFeedKey,
  locate,
  type Operation,
  shopKeyspaces,
  transactionLimits,
} from '@synod/actors'
import type { OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { generationLength } from '@synod/library/data/collections/model/format.ts'
import { listsFile } from '@synod/library/data/files/model/format.ts'
import { isMessage } from '@synod/library/data/timers/model/timers.ts'
import { nanoid } from 'nanoid'
import { Batch, batchLimits, needsClock } from './batch.ts'
import {
  type Checkpoint,
  type Counts,
  checkpointKey,
  hasFiles,
  initialCheckpoint,
  type Lane,
  laneIndexOf,
  type Outcome,
  totalOf,
} from './checkpoint.ts'
import { compare, type ExistingRows, readExisting, relevantKeys } from './existing.ts'
import { repeatedMessages } from './messages.ts'
import { actorRowOf, describeRecord, excerpt, type ImportRecord, ownerKeyOf, tenantOf } from './record.ts'
import { maxProblems } from './stage.ts'
import type { Staging } from './staging.ts'
import { isQuorumKeyspace, type RetryOptions, type Target, type TargetClock, withRetries } from './target.ts'
import type { UniqueValues } from './unique-values.ts'

export type ConflictPolicy = 'fail' | 'skip' | 'replace'

export interface LoadOptions extends RetryOptions {
  readonly id: string
  readonly onConflict: ConflictPolicy
  /** Only if some records are actors of a type with unique constraints. */
  readonly unique?: UniqueValues | undefined
}

interface LaneState extends Lane {
  /** Where its checkpoint is stored. */
  readonly place: OnKey
  checkpoint: Checkpoint
  /** Of the stored checkpoint; 0 if there is none. */
  version: number
  /** Until a lane meets an existing row, it writes without reading first. */
  mustRead: boolean
  /** The share of `batchLimits` that its next batch may use. */
  share: number
}

type Step = Pick<Batch, 'operations' | 'checkpoint'>
type Decision = Outcome | { readonly problem: string }

/** Enough to keep the nodes busy, and few enough to leave capacity for other clients. */
const concurrentBatches = 4
const noRows: ExistingRows = new Map()

export class Loader {
  readonly #staging: Staging
  readonly #target: Target
  readonly #options: LoadOptions
  readonly #lanes: readonly LaneState[]

  constructor(staging: Staging, target: Target, options: LoadOptions) {
    this.#staging = staging
    this.#target = target
    this.#options = options
    this.#lanes = staging.lanes().map(lane => ({
      ...lane,
      place: { keyspace: checkpointKeyspace(target, lane), key: checkpointKey(options.id, lane) },
      checkpoint: initialCheckpoint,
      version: 0,
      mustRead: hasFiles(lane) || isQuorumKeyspace(target, lane.keyspace),
      share: 1,
    }))
  }

  /** The finished records, including those of earlier runs. */
  get counts(): Counts {
    const sum = { ...initialCheckpoint.counts }
    for (const { checkpoint } of this.#lanes) {
      for (const outcome of Object.keys(sum) as Outcome[]) sum[outcome] += checkpoint.counts[outcome]
    }
    return sum
  }

  /** Reads the checkpoints of an earlier run. Throws `Failure` if it has passed over records that this run must write. */
  async resume(): Promise<void> {
    await this.#eachLane(async lane => {
      await this.#readCheckpoint(lane)
      const { after, counts } = lane.checkpoint
      const hasOmitted = this.#staging.countThrough(lane, after) > totalOf(counts)
      if (hasOmitted || (counts.skipped > 0 && !hasFiles(lane) && this.#options.onConflict === 'replace'))
        throw new Failure(
          'an interrupted import of this input omitted or skipped records that these options include: resume it with its own options, or add --restart',
        )
      return false
    })
  }

  /** Writes nothing. Returns the counts that `write` would reach, or throws `Failure`. */
  async check(): Promise<Counts> {
    const { reporter, unique, onConflict } = this.#options
    const counts = this.counts
    const fewKeys = new Map<string, ReadonlySet<string> | undefined>()
    for (const keyspace of this.#staging.keyspaces) {
      fewKeys.set(keyspace, await withRetries(this.#options, () => this.#target.fewKeys(keyspace)))
      if (isQuorumKeyspace(this.#target, keyspace))
        reporter.warning(
          `${keyspace} is a quorum keyspace, without conditional writes: do not change the imported keys until the import has finished`,
        )
    }
    // The library's metadata starts with a slash, and no actor's key does.
    const isMetadata = (key: string): boolean =>
      this.#target.isApplication && (key.startsWith('/') || isConstraintKey(key) || isFeedKey(key))
    if (
      unique === undefined &&
      [...fewKeys.values()].every(keys => keys !== undefined && [...keys].every(isMetadata))
    )
      return { ...counts, created: counts.created + this.#staging.size - totalOf(counts) }
    const problems: { line: number; problem: string }[] = []
    let problemCount = 0
    let duplicateCount = 0
    const positions = new Map<Lane, string>()
    const maySkip = ({ keyspace, key }: ImportRecord): boolean =>
      onConflict === 'skip' && !this.#isFinished(keyspace, key)
    await this.#eachLane(async lane => {
      const records = this.#page(lane, positions.get(lane) ?? lane.checkpoint.after)
      const keys = relevantKeys(records, this.#staging, undefined).filter(
        key => fewKeys.get(lane.keyspace)?.has(key) ?? true,
      )
      const existing = await readExisting(this.#target, lane.keyspace, keys)
      lane.mustRead ||= existing.size > 0
      const decisions = await this.#decideAll(records, existing)
      const written = decisions.flatMap(([record, outcome]) =>
        outcome === 'created' || outcome === 'replaced' ? [record] : [],
      )
      const duplicates = (await unique?.problemsOf(written, existing)) ?? []
      const repeated = await repeatedMessages(written, existing, this.#staging, this.#target, maySkip)
      problems.push(...duplicates, ...repeated)
      problemCount += new Set(repeated.map(({ line }) => line)).size
      duplicateCount += duplicates.length
      for (const [{ line, key }, decision] of decisions) {
        positions.set(lane, key)
        if (typeof decision === 'string') counts[decision] += 1
        else {
          problems.push({ line, ...decision })
          problemCount += 1
        }
      }
      problems.sort((a, b) => a.line - b.line).splice(maxProblems)
      this.#reportProgress('checking', totalOf(counts) + problemCount)
      return records.length > 0
    })
    for (const { line, problem } of problems) reporter.problem(line, problem)
    if (problemCount > 0)
      throw new Failure(`the input conflicts with the cluster's data in ${counted(problemCount, 'record')}`)
    if (duplicateCount > 0)
      throw new Failure(`the input violates a unique constraint in ${counted(duplicateCount, 'record')}`)
    return counts
  }

  /** Call `check` first. */
  async write(): Promise<Counts> {
    const step = async (lane: LaneState, isRetry: boolean): Promise<boolean> => {
      if (isRetry) {
        lane.mustRead = true
        await this.#readCheckpoint(lane)
      }
      const records = this.#page(lane, lane.checkpoint.after)
      if (records.length === 0) return false
      await this.#commit(lane, await this.#plan(lane, records))
      this.#reportProgress('writing', totalOf(this.counts))
      return true
    }
    await this.#eachLane(
      step,
      this.#lanes.filter(lane => !hasFiles(lane)),
    )
    await this.#eachLane(step, this.#lanes.filter(hasFiles))
    return this.counts
  }

  /** [OB8] Resets the checkpoints of an earlier run. Deleting them would release the messages that it has written. */
  async restart(): Promise<void> {
    await this.#eachLane(async lane => {
      await this.#readCheckpoint(lane)
      if (lane.version !== 0) await this.#commit(lane, { operations: [], checkpoint: initialCheckpoint })
      return false
    })
  }

  /** Afterwards, the same input starts a new import. */
  async deleteCheckpoints(): Promise<void> {
    const deletions = this.#lanes.map(({ place }): Operation => ({ op: 'delete', ...place }))
    const byKind = Map.groupBy(deletions, ({ keyspace }) => isQuorumKeyspace(this.#target, keyspace))
    for (const operations of byKind.values()) {
      while (operations.length > 0) {
        const some = operations.splice(0, transactionLimits.operations)
        await withRetries(this.#options, () => this.#target.commit(some))
      }
    }
  }

  /** Runs `step` on the lanes in rotation until it has returned false for each. After an error, no new attempt starts. */
  async #eachLane(
    step: (lane: LaneState, isRetry: boolean) => Promise<boolean>,
    lanes: readonly LaneState[] = this.#lanes,
  ): Promise<void> {
    const queue = [...lanes]
    const errors: unknown[] = []
    const work = async (): Promise<void> => {
      while (queue.length > 0) {
        const lane = queue.shift() as LaneState
        const hasMore = await withRetries(this.#options, async previous => {
          lane.share = previous
            ? Math.max(lane.share / 2, 1 / batchLimits.rows)
            : Math.min(1.25 * lane.share, 1)
          return errors.length === 0 && step(lane, previous !== undefined)
        })
        if (hasMore) queue.push(lane)
      }
    }
    await Promise.all(
      Array.from({ length: concurrentBatches }, () => work().catch(error => errors.push(error))),
    )
    if (errors.length > 0) throw errors[0]
  }

  async #readCheckpoint(lane: LaneState): Promise<void> {
    const [found] = await this.#target.read(lane.place.keyspace, [lane.place.key])
    if (found !== undefined && found.version !== 0) {
      lane.checkpoint = found.value as Checkpoint
      lane.version = found.version
    } else if (lane.version !== 0)
      throw new Failure('another process has finished the import of the same input')
  }

  /** The staging file orders keys by their bytes. */
  #isFinished(keyspace: string, key: string): boolean {
    const lane = this.#lanes.find(one => one.keyspace === keyspace && one.index === laneIndexOf(key))
    return Buffer.from(key).compare(Buffer.from(lane?.checkpoint.after ?? '')) <= 0
  }

  #page(lane: LaneState, after: string): ImportRecord[] {
    return this.#staging.page(lane, after, lane.share * batchLimits.rows, lane.share * batchLimits.bytes)
  }

  async #decideAll(
    records: readonly ImportRecord[],
    existing: ExistingRows,
  ): Promise<[ImportRecord, Decision][]> {
    const decisions: [ImportRecord, Decision][] = []
    for (const record of records) decisions.push([record, await this.#decide(record, existing)])
    return decisions
  }

  async #decide(record: ImportRecord, existing: ExistingRows): Promise<Decision> {
    const { onConflict } = this.#options
    const owner = ownerKeyOf(record)
    // [FL12] The owner was skipped, or the application has changed it since. Nothing would ever delete such a file.
    if (
      owner !== undefined &&
      this.#isFinished(record.keyspace, owner) &&
      !listsFile(existing.get(owner)?.value, record.key)
    )
      return 'skipped'
    if (existing.size === 0) return 'created'
    switch (await compare(record, existing, this.#staging, this.#target)) {
      case 'absent':
        return 'created'
      case 'equal': {
        // The comparison ignores when timers are due, and the messages whose receivers are replaced too.
        const row = actorRowOf(record)
        const mayDiffer = row?.timers !== undefined || row?.outbox?.some(isMessage) === true
        return onConflict === 'replace' && mayDiffer ? 'replaced' : 'unchanged'
      }
      case 'different':
        if (onConflict !== 'fail') return onConflict === 'skip' ? 'skipped' : 'replaced'
        return {
          problem: `${describeRecord(record)} already exists with other data: add --on-conflict skip or replace`,
        }
      case 'erasing':
        return {
          problem: `tenant ${excerpt(tenantOf(record.key))} is being erased: let the erasure finish, or list the tenant in --exclude-tenants`,
        }
    }
  }

  async #plan(
    { keyspace, checkpoint, place, mustRead, share }: LaneState,
    records: readonly ImportRecord[],
  ): Promise<Step> {
    const staging = this.#staging
    const existing =
      mustRead || checkpoint.partial !== undefined
        ? await readExisting(this.#target, keyspace, relevantKeys(records, staging, checkpoint.partial))
        : noRows
    const decisions = await this.#decideAll(records, existing)
    const groupOf = ({ key }: ImportRecord): string => locate(this.#target.map, keyspace, key)?.group ?? ''
    const clocks = new Map<string, TargetClock>()
    for (const group of new Set(
      records.filter(record => needsClock(record, existing, checkpoint)).map(groupOf),
    ))
      clocks.set(group, await this.#target.clock(group))
    const batch = new Batch({
      checkpoint,
      importRow: place.key,
      existing,
      staging,
      maxRows: Math.ceil(share * batchLimits.rows),
      maxBytes: share * batchLimits.bytes,
      clock: record => clocks.get(groupOf(record)) as TargetClock,
      newGeneration: () => nanoid(generationLength),
    })
    for (const [record, decision] of decisions) {
      if (typeof decision !== 'string') throw new Failure(`line ${record.line}: ${decision.problem}`)
      if (!batch.add(record, decision)) break
    }
    const operations = await this.#options.unique?.validated(batch.operations, records, existing)
    return { operations: operations ?? batch.operations, checkpoint: batch.checkpoint }
  }

  async #commit(lane: LaneState, { operations, checkpoint }: Step): Promise<void> {
    // The shop's totals stay conserved only if the imported goods and money count as coming from outside.
    const writes = shopKeyspaces.includes(lane.keyspace)
      ? operations.map(one => ({ ...one, external: true }))
      : operations
    lane.version = await this.#target.commit([
      ...writes,
      { op: 'put', ...lane.place, value: checkpoint, version: lane.version },
    ])
    lane.checkpoint = checkpoint
  }

  #reportProgress(phase: string, done: number): void {
    const { size } = this.#staging
    this.#options.reporter.progress(
      `${phase}: ${done} of ${counted(size, 'record')} (${Math.floor((100 * done) / size)}%)`,
    )
  }
}

/** The lane's own keyspace, so that a token for it suffices. The shop's keyspaces hold only the shop's rows. */
function checkpointKeyspace({ map }: Target, { keyspace }: Lane): string {
  if (!shopKeyspaces.includes(keyspace)) return keyspace
  const other = ['kv', ...Object.keys(map.keyspaces)].find(
    name => Object.hasOwn(map.keyspaces, name) && !shopKeyspaces.includes(name),
  )
  if (other === undefined)
    throw new Failure("importing the shop's data needs another keyspace for its checkpoints: add one")
  return other
}
