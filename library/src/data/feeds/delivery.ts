/** [CF4 to CF7, CF19] One attempt of a delivery job: passes the marked actors of a group to `run`, and deletes their marks. */
import type { Operation } from '@synod/actors'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { getOrCreate } from '@synod/runtime/protocol'
import type { JobContext } from '../../runs/jobs/model/definition.ts'
import { messageOf, RetryAfter } from '../../runs/journal/errors.ts'
import { CallMeter, type FunctionStats } from '../calls/function-stats.ts'
import { loadDefaults } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { countersOf, isStoredPart, stateWithCounters, storedActorOf } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import { functionName } from '../model/function-names.ts'
import type { ListPorts } from '../queries/sources.ts'
import { type MarkedActor, maxFeedBatch } from '../replica/feed-marks.ts'
import { FailureReport } from './failure-report.ts'
import { loadPage } from './load.ts'
import type { FeedChange, FeedDefinition } from './model/definition.ts'
import { type FeedPass, feedJobKey, type UnfinishedPass } from './model/format.ts'
import { otherType, readFeed, recordedVersion } from './records.ts'
import { SetAside } from './set-aside.ts'

export interface DeliveryPorts {
  readonly lists: ListPorts
  readonly registry: Registry
  readonly stats: FunctionStats | undefined
  readonly log: Log
  /** By the shard of a job. */
  readonly memories: Map<number, DeliveryMemory>
  /** For one request. */
  caller(): Promise<Caller>
  isLeaving(): boolean
  /** [CF15] The feed is recorded with another version of its type. */
  onOtherVersion(): void
}

const defaultTimeoutMs = 60_000
/** A job that completes resets its backoff and its count of crashes, and lets reloaded code take over. */
const jobMs = 10_000
/** Between two passes, so that changes share a batch. */
const pauseMs = 50
/** Starting a job costs several commits, so it waits this long for further changes. */
const lingerMs = 1_000
/** [CF19] The time in each pass for finding the rejected actors among the suspects. */
const searchMs = 300
/** [CF20] The pause between the passes while actors are set aside, and between the calls after `maxFailuresInRow`. */
const slowPauseMs = 100
const maxFailuresInRow = 10

/** What a process remembers about the delivery of one group. It outlasts a job. */
export class DeliveryMemory {
  /** [CF5] The mark behind which this process continues, and how many steps of that page are done. */
  cursor: string | undefined
  step = 0
  readonly aside = new SetAside()
  searchSize = maxFeedBatch
  searchEndMs = 0
  failuresInRow = 0
  lastFailureMs = 0
}

export class Delivery {
  readonly #ports: DeliveryPorts
  readonly #feed: FeedDefinition
  readonly #actor: Actor
  readonly #pass: FeedPass
  readonly #context: JobContext
  readonly #memory: DeliveryMemory
  readonly #report: FailureReport
  #delivered = 0

  constructor(ports: DeliveryPorts, feed: FeedDefinition, pass: FeedPass, context: JobContext) {
    this.#ports = ports
    this.#feed = feed
    this.#actor = ports.registry.prefer(feed.of)
    this.#pass = pass
    this.#context = context
    this.#memory = getOrCreate(ports.memories, pass.shard, () => new DeliveryMemory())
    this.#report = new FailureReport(pass)
  }

  async run(): Promise<UnfinishedPass | null> {
    const { lists, caller, isLeaving, onOtherVersion } = this.#ports
    await loadDefaults(lists.store, this.#actor, await caller())
    const memory = this.#memory
    let { sinceMs }: UnfinishedPass = this.#pass
    const { shard } = this.#pass
    const group = lists.groups.of(feedJobKey(shard))
    const { environment } = lists.store
    const { name } = this.#feed
    const { version = 1 } = this.#actor.definition
    const range = { name, of: this.#actor.type, counters: countersOf(this.#actor), limit: maxFeedBatch }
    const startMs = environment.nowMs()
    let [activeMs, passStartMs] = [startMs, startMs]
    let isWhole = memory.cursor === undefined
    while (!isLeaving() && environment.nowMs() < passStartMs + jobMs) {
      this.#context.signal.throwIfAborted()
      const { records, items, more, point } = await readFeed(
        lists,
        group,
        { ...range, after: memory.cursor },
        await caller(),
      )
      const type = records[0]?.record.type
      if (type === undefined) return null
      if (type !== range.of) throw new Error(otherType(name, type, range.of))
      if (records.some(({ record }) => recordedVersion(record) !== version)) {
        onOtherVersion()
        break
      }
      if (await loadPage(lists, group, name, records, await caller())) continue
      await this.#deliverPage(items, point)
      const nowMs = environment.nowMs()
      if (items.length > 0) activeMs = nowMs
      memory.cursor = more ? items.at(-1)?.mark : undefined
      if (more) continue
      memory.aside.endPass(nowMs)
      this.#report.retain(memory.aside)
      if (memory.aside.isEmpty) {
        if (isWhole && nowMs >= Math.min(startMs + jobMs, activeMs + lingerMs)) return null
        sinceMs = undefined
      }
      isWhole = true
      await environment.sleep(memory.aside.isEmpty ? pauseMs : slowPauseMs)
      passStartMs = environment.nowMs()
      // [CF22] Only the result of a job publishes its report.
      if (passStartMs >= startMs + (this.#report.isChanged ? lingerMs : jobMs)) break
    }
    return { sinceMs, ...this.#report.stored(lists.clusterVersion()) }
  }

  async #deliverPage(items: readonly MarkedActor[], version: number): Promise<void> {
    const memory = this.#memory
    const { environment } = this.#ports.lists.store
    const {
      untried = [],
      retry = [],
      suspect = [],
    } = Object.groupBy(items, item => memory.aside.classify(item))
    // After `RetryAfter`, the next attempt continues with the same step. Otherwise a rate limit would starve the later ones.
    for (; memory.step < 2; memory.step++) {
      if (memory.step === 0) suspect.push(...(await this.#deliver(untried, version)))
      else await this.#deliver(retry, version)
      if (memory.cursor === undefined) memory.searchEndMs = environment.nowMs() + searchMs
    }
    await this.#search(suspect, version)
    memory.step = 0
  }

  /** [CF19] Newest first, because a worker that takes over suspects all rejected actors, together with the latest changes. */
  async #search(suspects: MarkedActor[], version: number): Promise<void> {
    const memory = this.#memory
    const { environment } = this.#ports.lists.store
    // A deleted actor has no version.
    const writtenAt = ({ found }: MarkedActor): number =>
      Math.max(...found.map(row => row.version)) || version
    suspects.sort((a, b) => writtenAt(b) - writtenAt(a))
    while (suspects.length > 0 && !this.#ports.isLeaving()) {
      const batch = suspects.splice(0, memory.searchSize)
      suspects.unshift(...(await this.#deliver(batch, version)))
      memory.searchSize =
        memory.failuresInRow > 0 ? Math.ceil(batch.length / 2) : Math.min(2 * memory.searchSize, maxFeedBatch)
      // [CF21] A suspect that is not remembered would spoil the batch of the next pass again.
      if (environment.nowMs() >= memory.searchEndMs && suspects.every(({ key }) => memory.aside.has(key)))
        return
    }
  }

  /** [CF7] Makes at most one call. Resolves to the actors that have failed together. */
  async #deliver(items: readonly MarkedActor[], version: number): Promise<readonly MarkedActor[]> {
    const { lists, stats, caller } = this.#ports
    const { environment } = lists.store
    const memory = this.#memory
    const changes: FeedChange<object>[] = []
    const batch = items.filter(item => {
      try {
        return changes.push({ key: item.key, state: this.#stateOf(item), version })
      } catch (error) {
        stats?.setLastError(functionName('feed', this.#feed.name), error)
        this.#setAside([item], error)
        return false
      }
    })
    if (batch.length === 0) return []
    const waitMs = memory.lastFailureMs + slowPauseMs - environment.nowMs()
    if (memory.failuresInRow >= maxFailuresInRow && waitMs > 0) await environment.sleep(waitMs)
    try {
      await this.#call(changes)
    } catch (error) {
      if (error instanceof RetryAfter) throw error
      // A job would end after `Impossible`, so the error is wrapped.
      if (this.#context.signal.aborted) throw new Error(messageOf(error), { cause: error })
      memory.failuresInRow++
      memory.lastFailureMs = environment.nowMs()
      this.#setAside(batch, error)
      return batch.length > 1 ? batch : []
    }
    memory.failuresInRow = 0
    memory.aside.successes++
    for (const { key } of batch) memory.aside.delete(key)
    this.#report.onDelivered(batch)
    this.#delivered += batch.length
    const deletions = batch.map(
      ({ mark }): Operation => ({ op: 'delete', keyspace, key: mark, maxVersion: version }),
    )
    await lists.store.commit(deletions, await caller())
    return []
  }

  #setAside(batch: readonly MarkedActor[], error: unknown): void {
    const { lists, log } = this.#ports
    const { aside } = this.#memory
    if (aside.isEmpty) log('warn', `feed ${this.#feed.name} will retry a delivery: ${messageOf(error)}`)
    for (const item of batch) {
      if (batch.length > 1) aside.suspect(item)
      else aside.reject(item, lists.store.environment.nowMs())
    }
    this.#report.onFailed(batch, error)
  }

  #stateOf({ key, found }: MarkedActor): object | undefined {
    if (!found.some(isStoredPart)) return undefined
    return stateWithCounters(this.#actor, key, storedActorOf(this.#actor, found))
  }

  async #call(changes: FeedChange<object>[]): Promise<void> {
    const { lists, stats } = this.#ports
    const { environment } = lists.store
    const { name, run, timeoutMs = defaultTimeoutMs } = this.#feed
    const { signal, progress, attempt } = this.#context
    const { aside } = this.#memory
    signal.throwIfAborted()
    progress({ delivered: this.#delivered })
    const controller = new AbortController()
    const abort = (): void => controller.abort(signal.reason)
    signal.addEventListener('abort', abort)
    const timeout = Promise.withResolvers<never>()
    const cancel = environment.schedule(timeoutMs, () => {
      const error = new DOMException(`run timed out after ${timeoutMs} ms`, 'TimeoutError')
      timeout.reject(error)
      controller.abort(error)
    })
    const meter = stats && new CallMeter(stats, functionName('feed', name))
    const startMs = environment.nowMs()
    const isRetry = attempt > 1 || (!aside.isEmpty && changes.some(({ key }) => aside.has(key)))
    try {
      await Promise.race([run([...changes] as never, { signal: controller.signal }), timeout.promise])
    } catch (error) {
      if (!signal.aborted && !(error instanceof RetryAfter)) meter?.fail(error)
      throw error
    } finally {
      cancel()
      signal.removeEventListener('abort', abort)
      if (meter !== undefined) {
        meter.retries = Number(isRetry)
        meter.rowsRead = changes.length
        meter.end(environment.nowMs() - startMs, changes)
      }
    }
  }
}
