/** Changes the layout of a released cluster, with writes before and after the change. */
import type { RealCluster } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { Acknowledged, Exchange } from './confirmed.ts'
import { get, increment, sendAll } from './requests.ts'

export const addedKeyspace = 'wishlists'
/** The prefix is a position in the shard `kv.1` (docs/reference/sharding.md). */
export const movedKey = '60000000~moved'

/** Adds a keyspace, and moves `kv.1` to a new group. Idempotency records stay: they are stored in `orders`. */
export async function addKeyspaceAndMoveShard(cluster: RealCluster): Promise<Acknowledged> {
  const keyspaces = ['kv', addedKeyspace]
  const write = (phase: string): Promise<Exchange[]> =>
    sendAll(
      cluster.url(0),
      keyspaces.map(keyspace => increment(keyspace, movedKey, `${keyspace} ${phase}`)),
    )
  await outputOf(cluster.cli('keyspace', 'add', addedKeyspace))
  const before = await write('before the move')
  await outputOf(cluster.cli('move', 'kv.1', 'new'))
  const after = await write('after the move')
  const reads = await sendAll(
    cluster.url(0),
    keyspaces.map(keyspace => get(`/kv/${keyspace}/${movedKey}`)),
  )
  return { retries: [...before, ...after], reads }
}
