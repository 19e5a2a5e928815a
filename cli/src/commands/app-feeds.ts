/** `synod app feed list`, `reload` and `drop` (library/src/data/feeds/SPEC.md). */

import { SynodError } from '@synod/cluster/client/errors.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { FeedControl, FeedStatus } from '@synod/library/data/feeds/control.ts'
import { findCluster } from '../admin-client/find-cluster.ts'
import { usageError } from '../program/command.ts'
import { print, printable, printJson, printResult, table } from '../program/output.ts'
import type { QueryCommandOptions } from '../program/query-command.ts'
import { connectCommand } from './app-client.ts'

async function withFeeds<Result>(
  options: QueryCommandOptions,
  use: (feeds: FeedControl) => Promise<Result>,
): Promise<Result> {
  try {
    const app = await connectCommand(await findCluster(options, { isDataOnly: true }), { actors: [] })
    return await use(app.feeds).finally(app.close)
  } catch (error) {
    if (Object(error).code === 'SYNOD_USAGE') throw usageError(printable((error as Error).message))
    throw error instanceof SynodError ? new Failure(printable(error.message)) : error
  }
}

export async function listFeeds(options: QueryCommandOptions): Promise<void> {
  const feeds = await withFeeds(options, control => control.list())
  if (options.json) return printJson({ feeds })
  if (feeds.length === 0) return print('no feeds')
  print(
    table(feeds, [
      { title: 'feed', value: one => printable(one.name) },
      { title: 'type', value: one => printable(one.type ?? '') },
      { title: 'state', value: stateOf },
      { title: 'backlog', value: one => String(one.backlog) },
      { title: 'error', value: one => printable(one.error ?? '') },
    ]),
  )
  const rejected = feeds.flatMap(({ name, rejected = [] }) => rejected.map(one => ({ name, ...one })))
  if (rejected.length === 0) return
  print('')
  print(
    table(rejected, [
      { title: 'feed', value: one => printable(one.name) },
      { title: 'rejected actor', value: one => printable(one.key) },
      { title: 'error', value: one => printable(one.error) },
    ]),
  )
}

function stateOf({ type, error, isLoading, backlog }: FeedStatus): string {
  if (type === undefined) return 'dropping'
  if (error !== undefined) return 'failing'
  if (isLoading) return 'loading'
  return backlog > 0 ? 'behind' : 'current'
}

export async function reloadFeed(name: string, options: QueryCommandOptions): Promise<void> {
  const { version } = await withFeeds(options, control => control.reload(name))
  if (options.json) return printJson({ name, version })
  print(
    `${name}: reloading. Once synod app feed list shows it as current, delete the versions below ${version} at its destination`,
  )
}

export async function dropFeed(name: string, options: QueryCommandOptions): Promise<void> {
  const dropped = await withFeeds(options, control => control.drop(name))
  printResult(options, { name, dropped }, dropped ? `${name}: dropped` : `there is no feed ${name}`)
}
