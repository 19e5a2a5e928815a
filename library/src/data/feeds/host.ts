/** Connects the feeds in the code of an application to its cluster. */

import type { Warn } from '@synod/cluster/config/warnings.ts'
import { getOrCreate } from '@synod/runtime/protocol'
import type { Saga } from '../../runs/journal/definition.ts'
import { Delivery, type DeliveryPorts } from './delivery.ts'
import { feedJob } from './model/definition.ts'
import { declareFeed } from './records.ts'

interface HostPorts extends Omit<DeliveryPorts, 'cursors' | 'lists'> {
  /** Feeds are registered before these ports exist. */
  lists(): DeliveryPorts['lists']
  readonly isWorker: boolean
  readonly warn: Warn
  /** Repeats `step` until the cluster is available. Any other failure goes to `warn`. */
  retry(step: () => Promise<void>, warn: Warn, purpose: string, maxRetryMs: number): Promise<void>
}

const maxRetryMs = 5_000
/** About six seconds. A new cluster, too, has the previous version until its members have met. */
const attemptsUntilWarning = 5

export class FeedHost {
  /** Resolves when the feeds that this process last defined are recorded. */
  declared: Promise<unknown> | undefined
  readonly #ports: HostPorts
  readonly #jobs = new WeakMap<Saga, Saga>()

  constructor(ports: HostPorts) {
    this.#ports = ports
  }

  /** Gives a feed the job that delivers it through this application. */
  withDelivery(run: Saga): Saga {
    const { feed } = run
    if (feed === undefined) return run
    const cursors: DeliveryPorts['cursors'] = new Map()
    const ports = (): DeliveryPorts => ({ ...this.#ports, lists: this.#ports.lists(), cursors })
    return getOrCreate(this.#jobs, run, () => ({
      ...feedJob(feed.name, (pass, context) => new Delivery(ports(), feed, pass, context).run()),
      feed,
    }))
  }

  /** [CF2] Only a worker records its feeds, so that a command which merely loads the code changes nothing. */
  declare(): void {
    const { registry, lists, caller, isWorker, warn, retry } = this.#ports
    const feeds = [...registry.runTypes.values()].flatMap(({ feed }) => feed ?? [])
    if (!isWorker || feeds.length === 0) return
    const declarations = feeds.map(feed => {
      let attempts = 0
      const warnOnce: Warn = (code, message) => {
        if (++attempts === attemptsUntilWarning) warn(code, message)
      }
      return retry(
        async () => declareFeed(lists(), feed, await caller(), warnOnce),
        (_, message) => warn('SYNOD_FEED_REJECTED', message),
        `record the feed ${feed.name}`,
        maxRetryMs,
      )
    })
    this.declared = Promise.all(declarations)
  }
}
