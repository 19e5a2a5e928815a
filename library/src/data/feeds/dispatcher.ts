/** [CF5] On the leader of a group, starts a delivery job for each feed that has work. It needs no code of the feed. */
import { activeFeeds } from '@synod/actors'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import { isTerminal } from '../../runs/journal/journal.ts'
import type { StoredJournal } from '../../runs/journal/journal-format.ts'
import { currentJournalIn } from '../../runs/journal/journal-format.ts'
import type { JournalStore } from '../../runs/worker/journal-store.ts'
import { checkedStart } from '../../runs/worker/start-request.ts'
import type { Group } from '../groups/groups.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { Transaction } from '../model/transaction.ts'
import { backlogIn, feedRecordsIn, shardsIn } from '../replica/feed-marks.ts'
import type { Replica } from '../replica/replicas.ts'
import { tryRead } from '../replica/try-read.ts'
import type { Store } from '../store/store.ts'
import { feedJob } from './model/definition.ts'
import { type FeedPass, feedJobKey, feedJobType, type UnfinishedPass } from './model/format.ts'

export interface DispatcherPorts {
  readonly store: Store
  readonly journals: JournalStore
  readonly log: Log
  isActive(): boolean
  call(body: (caller: Caller) => Promise<unknown>): Promise<unknown>
  transact(body: (tx: Transaction) => Promise<unknown>): (caller: Caller) => Promise<unknown>
}

const retryMs = 1_000

export class FeedDispatcher {
  readonly #group: Group
  readonly #ports: DispatcherPorts
  readonly #starting = new Set<string>()
  #unfollow: (() => void) | undefined
  #isLookQueued = false

  constructor(group: Group, ports: DispatcherPorts) {
    this.#group = group
    this.#ports = ports
  }

  /** Call it at least once a second. */
  look(): void {
    const { replica, changeStream, now } = this.#group
    const names = this.#ports.isActive() && Number.isFinite(now().wallMs) ? feedsIn(replica) : []
    // Without a feed, no commit pays for a follower.
    if (names.length === 0) {
      this.#unfollow?.()
      this.#unfollow = undefined
    } else this.#unfollow ??= changeStream.follow({ changed: () => this.#queueLook() })
    for (const name of names) if (!this.#starting.has(name) && lacksJob(replica, name)) void this.#start(name)
  }

  /** A follower runs within the command that the replica applies. */
  #queueLook(): void {
    if (this.#isLookQueued) return
    this.#isLookQueued = true
    queueMicrotask(() => {
      this.#isLookQueued = false
      this.look()
    })
  }

  async #start(name: string): Promise<void> {
    const { store, journals, call, transact, log } = this.#ports
    const { replica, now } = this.#group
    const { shard, row, version, journal } = jobIn(replica, name)
    const { sinceMs, ...failures } = (journal?.steps[0]?.result ?? {}) as UnfinishedPass
    const pass: FeedPass = { ...failures, shard, sinceMs: sinceMs ?? Math.floor(now().wallMs) }
    const [job, key] = [feedJob(name), feedJobKey(shard)]
    this.#starting.add(name)
    try {
      const start = { ...checkedStart(job, key, pass), hasGeneratedKey: true, claim: undefined }
      await call(async caller => {
        // The jobs of a group share one key, so that two leaders cannot both start one.
        if (version !== 0) await store.commit([{ op: 'delete', keyspace, key: row, version }], caller)
        const id = store.environment.unique()
        await transact(tx => tx.get(journals.actor(job.type), key).start({ ...start, id }))(caller)
      })
    } catch (error) {
      log('debug', `the delivery of feed ${name} will be started again: ${messageOf(error)}`)
      await store.environment.sleep(retryMs)
    } finally {
      this.#starting.delete(name)
    }
  }
}

export function feedsIn({ changeStream: { store } }: Replica): string[] {
  return (store && tryRead(() => activeFeeds(store).map(([name]) => name))) ?? []
}

/** Whether the feed has work in this group, and no job for it. */
export function lacksJob(replica: Replica, name: string): boolean {
  const hasWork = (): boolean =>
    (backlogIn(replica, name) ?? 0) > 0 ||
    feedRecordsIn(replica, name).some(({ record }) => record.loadFrom !== undefined)
  return openPass(replica, name) === undefined && tryRead(hasWork) === true
}

/** The arguments of the group's job, unless it has ended. */
export function openPass(replica: Replica, name: string): FeedPass | undefined {
  const { journal } = jobIn(replica, name)
  return journal === undefined || isTerminal(journal) ? undefined : (journal.args as FeedPass)
}

function jobIn(
  replica: Replica,
  name: string,
): { shard: number; row: string; version: number; journal: StoredJournal | undefined } {
  const [shard = 0] = shardsIn(replica)
  const row = rowKey(feedJobType(name), feedJobKey(shard))
  const { row: stored, version = 0 } = replica.changeStream.stored(row) ?? {}
  return { shard, row, version, journal: currentJournalIn(stored) }
}
