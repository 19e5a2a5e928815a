/** Connects the feeds in the code of an application to its cluster. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Warn } from '@synod/cluster/config/warnings.ts'
import { getOrCreate } from '@synod/runtime/protocol'
import type { Saga } from '../../runs/journal/definition.ts'
import { Delivery, type DeliveryPorts } from './delivery.ts'
import { type FeedDefinition, feedJob } from './model/definition.ts'
import { feedJobType } from './model/format.ts'
import { type DeclaredFeed, declareFeed, recordedVersion, refreshFeed } from './records.ts'

interface HostPorts extends Omit<DeliveryPorts, 'memories' | 'lists' | 'onOtherVersion'> {
  /** Feeds are registered before these ports exist. */
  lists(): DeliveryPorts['lists']
  readonly isWorker: boolean
  readonly warn: Warn
  /** Repeats `step` until the cluster is available. Any other failure goes to `warn`. */
  retry(step: () => Promise<void>, warn: Warn, purpose: string, maxRetryMs: number): Promise<void>
}

const maxRetryMs = 5_000

export class FeedHost {
  /** Resolves when the feeds that this process last defined are recorded. */
  declared: Promise<unknown> | undefined
  readonly #ports: HostPorts
  readonly #jobs = new WeakMap<Saga, Saga>()
  /** By name: the version of its type that this process has last recorded. */
  readonly #versions = new Map<string, number>()
  /** The names of the feeds whose records this process is polling. */
  readonly #polled = new Set<string>()

  constructor(ports: HostPorts) {
    this.#ports = ports
  }

  /** Gives a feed the job that delivers it through this application. */
  withDelivery(run: Saga): Saga {
    const { feed } = run
    if (feed === undefined) return run
    const memories: DeliveryPorts['memories'] = new Map()
    const onOtherVersion = (): void => {
      this.#ports.registry.suspend(run.type, true)
      this.#poll(feed.name)
    }
    const ports = (): DeliveryPorts => ({
      ...this.#ports,
      lists: this.#ports.lists(),
      memories,
      onOtherVersion,
    })
    return getOrCreate(this.#jobs, run, () => ({
      ...feedJob(feed.name, (pass, context) => new Delivery(ports(), feed, pass, context).run()),
      feed,
    }))
  }

  /** [CF2] Only a worker records its feeds, so that a command which merely loads the code changes nothing. */
  declare(): void {
    const { registry, lists, caller, isWorker, warn, retry } = this.#ports
    const feeds = registry.allRunTypes.flatMap(({ feed }) => feed ?? [])
    if (!isWorker || feeds.length === 0) return
    const declarations = feeds.map(feed =>
      retry(
        async () => {
          const own = this.#declared(feed)
          const isNewVersion = this.#versions.get(own.name) !== own.stateVersion
          await declareFeed(lists(), own, isNewVersion, await caller())
          this.#versions.set(own.name, own.stateVersion)
          this.#poll(own.name)
        },
        (_, message) => warn('SYNOD_FEED_REJECTED', message),
        `record the feed ${feed.name}`,
        maxRetryMs,
      ),
    )
    this.declared = Promise.all(declarations)
  }

  #declared({ name, of }: FeedDefinition): DeclaredFeed {
    const { type, version = 1 } = this.#ports.registry.prefer(of).definition
    return { name, type, stateVersion: version }
  }

  /** [CF15, CF17] Polls the record while it has another version than this process, or a tentative one. */
  #poll(name: string): void {
    if (this.#polled.has(name)) return
    const { registry, lists, caller, warn, retry } = this.#ports
    const job = feedJobType(name)
    let mismatches = 0
    const step = async (): Promise<void> => {
      // A hot reload may have replaced the definition.
      const own = this.#declared(
        registry.allRunTypes.find(({ type }) => type === job)?.feed as FeedDefinition,
      )
      const record = await refreshFeed(lists(), own, await caller())
      const recorded = record === undefined ? own.stateVersion : recordedVersion(record)
      const isOther = recorded !== own.stateVersion
      registry.suspend(job, isOther)
      // A process that is still starting will record its own version.
      if (isOther && this.#versions.get(name) === own.stateVersion && mismatches++ === 0)
        warn('SYNOD_FEED_WAITING', otherVersion(own, recorded))
      if (isOther || record?.isTentative) throw new Unavailable(`feed ${name} will be read again`)
    }
    this.#polled.add(name)
    const report: Warn = (_, message) => warn('SYNOD_FEED_REJECTED', message)
    void retry(step, report, `read the feed ${name}`, maxRetryMs).then(() => {
      // If the record has changed again, the next job finds that.
      this.#polled.delete(name)
      registry.suspend(job, false)
    })
  }
}

function otherVersion({ name, type, stateVersion }: DeclaredFeed, recorded: number): string {
  return (
    `this process has stopped delivering feed ${name}, because it has version ${stateVersion} of ${type}, and a worker that started later has version ${recorded}. ` +
    `That is normal during a deployment. If no worker with version ${recorded} remains, restart this process`
  )
}
