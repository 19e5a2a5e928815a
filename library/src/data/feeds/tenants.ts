/** [CF10] Finds and deletes what feeds store about a tenant. Each `prefix` is like `acme/`. */
import { feedMarkPrefix, feedShardOf, feedShards } from '@synod/actors'
import type { JournalStore } from '../../runs/worker/journal-store.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { ListPorts } from '../queries/sources.ts'
import { mayQuote } from './failure-report.ts'
import { feedJobKey, feedJobType } from './model/format.ts'
import { feedNames } from './records.ts'

type TenantPorts = Pick<ListPorts, 'store' | 'groups'> & { readonly journals: JournalStore }

export class TenantFeeds {
  readonly #ports: TenantPorts

  constructor(ports: TenantPorts) {
    this.#ports = ports
  }

  /** The first mark of the tenant up to a version, with its feed. */
  async undelivered(
    prefix: string,
    caller: Caller,
    maxVersion = Number.POSITIVE_INFINITY,
  ): Promise<{ readonly name: string; readonly mark: string } | undefined> {
    const { store } = this.#ports
    const shard = feedShardOf(prefix)
    for (const name of await feedNames(store, caller, shard)) {
      let after: string | undefined
      do {
        const { entries, more } = await store.scan(feedMarkPrefix(shard, name) + prefix, after, caller, 100)
        const first = entries.find(({ version }) => version <= maxVersion)
        if (first !== undefined) return { name, mark: first.key }
        after = more ? entries.at(-1)?.key : undefined
      } while (after !== undefined)
    }
    return undefined
  }

  /** Deletes the jobs of the tenant's group whose errors can quote its data. The leader starts new ones. */
  async deleteFailedJobs(prefix: string, caller: Caller): Promise<void> {
    const { store, groups, journals } = this.#ports
    const keys = feedShards.map(feedJobKey).filter(key => groups.of(key) === groups.of(prefix))
    const names = await feedNames(store, caller, feedShardOf(prefix))
    const jobs = names.flatMap(name => keys.map(key => ({ type: feedJobType(name), key })))
    await Promise.all(
      jobs.map(async job => {
        const journal = await journals.read(job)
        if (journal === undefined || !mayQuote(journal, prefix)) return
        await store.commit([{ op: 'delete', keyspace, key: rowKey(job.type, job.key) }], caller)
      }),
    )
  }
}
