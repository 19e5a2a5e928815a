/** [CF4 to CF7] One attempt of a delivery job: passes the marked actors of a group to `run`, and deletes their marks. */
import type { Operation } from '@synod/actors'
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
import { loadPage } from './load.ts'
import type { FeedDefinition } from './model/definition.ts'
import { type FeedPass, feedJobKey, type UnfinishedPass } from './model/format.ts'
import { otherType, readFeed, recordedVersion } from './records.ts'

export interface DeliveryPorts {
  readonly lists: ListPorts
  readonly registry: Registry
  readonly stats: FunctionStats | undefined
  /** [CF5] By the shard of a job, the mark behind which this process continues. It outlasts an attempt. */
  readonly cursors: Map<number, string | undefined>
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
/** If so many actors fail in a row, each alone in its batch, the destination is probably down. */
const maxFailuresInRow = 3
const maxFailedActors = 1_000

export class Delivery {
  readonly #ports: DeliveryPorts
  readonly #feed: FeedDefinition
  readonly #actor: Actor
  readonly #pass: FeedPass
  readonly #context: JobContext
  /** [CF7] By key. This attempt omits these actors from now on, and ends with the first error. */
  readonly #failed = new Map<string, unknown>()
  #failuresInRow = 0
  #delivered = 0

  constructor(ports: DeliveryPorts, feed: FeedDefinition, pass: FeedPass, context: JobContext) {
    this.#ports = ports
    this.#feed = feed
    this.#actor = ports.registry.prefer(feed.of)
    this.#pass = pass
    this.#context = context
  }

  async run(): Promise<UnfinishedPass | null> {
    const { lists, caller } = this.#ports
    await loadDefaults(lists.store, this.#actor, await caller())
    const rest = await this.#runPasses(this.#pass)
    if (this.#failed.size > 0) throw this.#failure()
    return rest
  }

  async #runPasses({ sinceMs }: UnfinishedPass): Promise<UnfinishedPass | null> {
    const { lists, cursors, caller, isLeaving, onOtherVersion } = this.#ports
    const { shard } = this.#pass
    const group = lists.groups.of(feedJobKey(shard))
    const { environment } = lists.store
    const { name } = this.#feed
    const { version = 1 } = this.#actor.definition
    const range = { name, of: this.#actor.type, counters: countersOf(this.#actor), limit: maxFeedBatch }
    const endMs = environment.nowMs() + jobMs
    let activeMs = environment.nowMs()
    // With a failed actor, the attempt ends with a backoff. So it first finishes a whole pass.
    let isWhole = cursors.get(shard) === undefined
    while (!isLeaving() && (environment.nowMs() < endMs || this.#failed.size > 0)) {
      this.#context.signal.throwIfAborted()
      const { records, items, more, point } = await readFeed(
        lists,
        group,
        { ...range, after: cursors.get(shard) },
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
      const batch = items.filter(item => !this.#failed.has(item.key) && this.#mayBeReadable(item))
      if (batch.length > 0) {
        await this.#deliver(this.#context.attempt > 1 ? this.#shuffled(batch) : batch, point)
        activeMs = environment.nowMs()
      }
      cursors.set(shard, more ? items.at(-1)?.mark : undefined)
      if (more) continue
      if (isWhole && environment.nowMs() >= Math.min(endMs, activeMs + lingerMs)) return null
      isWhole = true
      sinceMs = undefined
      await environment.sleep(pauseMs)
    }
    return { sinceMs }
  }

  /** [CF18] An unreadable state says nothing about the destination. The first attempt does not look for one, and fails instead. */
  #mayBeReadable(item: MarkedActor): boolean {
    try {
      if (this.#context.attempt > 1) this.#stateOf(item)
      return true
    } catch (error) {
      this.#fail(item, error)
      return false
    }
  }

  #stateOf({ key, found }: MarkedActor): object | undefined {
    if (!found.some(isStoredPart)) return undefined
    return stateWithCounters(this.#actor, key, storedActorOf(this.#actor, found))
  }

  #fail({ key }: MarkedActor, error: unknown): void {
    if (this.#failed.size < maxFailedActors)
      this.#failed.set(key, this.#failed.size === 0 ? error : undefined)
  }

  /** [CF7] From the second attempt on, a batch that fails is halved, until the actors that cause the error are alone. */
  async #deliver(batch: readonly MarkedActor[], version: number): Promise<void> {
    const { lists, cursors, caller } = this.#ports
    try {
      await this.#call(batch, version)
    } catch (error) {
      if (error instanceof RetryAfter) throw error
      // A job would end after `Impossible`, so the error is wrapped.
      if (this.#context.attempt === 1 || this.#context.signal.aborted)
        throw new Error(messageOf(error), { cause: error })
      if (batch.length > 1) {
        await this.#deliver(batch.slice(0, batch.length >> 1), version)
        return await this.#deliver(batch.slice(batch.length >> 1), version)
      }
      this.#fail(batch[0] as MarkedActor, error)
      if (++this.#failuresInRow < maxFailuresInRow && this.#failed.size < maxFailedActors) return
      // Otherwise no attempt would return to the actors before this batch.
      cursors.delete(this.#pass.shard)
      throw this.#failure()
    }
    this.#failuresInRow = 0
    this.#delivered += batch.length
    const deletions = batch.map(
      ({ mark }): Operation => ({ op: 'delete', keyspace, key: mark, maxVersion: version }),
    )
    await lists.store.commit(deletions, await caller())
  }

  async #call(batch: readonly MarkedActor[], version: number): Promise<void> {
    const { lists, stats } = this.#ports
    const { environment } = lists.store
    const { name, run, timeoutMs = defaultTimeoutMs } = this.#feed
    const { signal, progress, attempt } = this.#context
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
    try {
      const changes = batch.map(item => ({ key: item.key, state: this.#stateOf(item), version }))
      await Promise.race([run(changes as never, { signal: controller.signal }), timeout.promise])
    } catch (error) {
      if (!signal.aborted && !(error instanceof RetryAfter)) meter?.fail(error)
      throw error
    } finally {
      cancel()
      signal.removeEventListener('abort', abort)
      if (meter !== undefined) {
        meter.retries = Number(attempt > 1)
        meter.rowsRead = batch.length
        meter.end(environment.nowMs() - startMs, batch)
      }
    }
  }

  /** Otherwise a few adjacent actors that fail would end every attempt before the others. */
  #shuffled(batch: readonly MarkedActor[]): MarkedActor[] {
    const { environment } = this.#ports.lists.store
    const ranked = batch.map(actor => ({ actor, rank: environment.random() }))
    return ranked.sort((a, b) => a.rank - b.rank).map(({ actor }) => actor)
  }

  #failure(): Error {
    const [[key, cause] = []] = this.#failed
    const others = this.#failed.size > 1 ? ` and ${this.#failed.size - 1} more` : ''
    const subject = `${this.#actor.type} ${JSON.stringify(key)}${others}`
    return new Error(`cannot deliver ${subject}: ${messageOf(cause)}`, { cause })
  }
}
