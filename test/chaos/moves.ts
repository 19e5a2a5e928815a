/** A large shard goes to a new group, piece by piece, while clients buy, write and read, and the leaders of both groups die. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { partsOf, type ShardMap } from '@synod/actors'
import type { Balance } from '../../cluster/src/node/shards/balance.ts'
import { position } from '../../cluster/src/text/format.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type RealCluster, until } from '../processes/cluster.fixture.ts'
import { fill, startLoad } from '../processes/load.fixture.ts'
import { onCluster, type Stage } from './stage.ts'

/** Of the first of three shards. */
const positions = Math.floor(2 ** 32 / 3)
const valueBytes = 1_000

export const moves: Stage = {
  name: 'moves',
  summary: 'a large shard moves to a new group, and the leaders of both groups are killed',
  unit: 'megabytes',
  long: 1_000,
  short: 24,
  run: (megabytes, say) =>
    onCluster(say, async ({ cluster, folder }) => {
      const url = cluster.url(0)
      const rows = (megabytes * 1e6) / valueBytes
      const keyOf = (row: number) => `${position(Math.floor((row * positions) / rows))}~row`
      await fill(url, rows, keyOf, 'v'.repeat(valueBytes))
      say(`kv.0 has ${rows} rows`)
      const loads = [
        await startLoad('shop', url, { create: true, users: 2 }),
        await startLoad('register', url, { history: join(folder, 'register.jsonl'), users: 2 }),
        await startLoad('append', url, { history: join(folder, 'append.jsonl'), users: 2 }),
      ]
      const before = await bytesOfShard(cluster)
      const beganMs = performance.now()
      const moving = cluster.cli('move', 'kv.0', 'new')
      await until('a piece is on its way', async () => (await partsNow(cluster))[0]?.group === 'kv.1')
      for (const group of ['kv.0', 'kv.1']) {
        const leader = await cluster.leaderOf(group)
        say(`kills ${leader}, which leads ${group}`)
        await cluster.signal(leader, 'SIGKILL')
        await cluster.allReady()
      }
      const { code, stdout, stderr } = await moving
      assert.equal(code, 0, stderr)
      say(`${stdout.trim()}, in ${Math.round((performance.now() - beganMs) / 1_000)} s`)
      assert.deepEqual(
        (await partsNow(cluster)).map(({ group }) => group),
        ['kv.1'],
      )
      for (const load of loads)
        say(`${await load.end()} steps done; others: ${load.reasons().join(', ') || 'none'}`)
      assert.ok((await bytesOfShard(cluster)) >= 0.99 * before, 'all rows have arrived')
      // A replica that fell behind fetches all rows again.
      await cluster.verified(60 + Math.ceil(megabytes / 4))
    }),
}

async function partsNow(cluster: RealCluster) {
  return partsOf((await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as ShardMap, 'kv.0')
}

/** While a group elects a leader, nobody can tell. */
async function bytesOfShard(cluster: RealCluster): Promise<number> {
  let bytes = 0
  await until('the shards are measured', async () => {
    const { shards } = (await (await asOwner(`${cluster.url(0)}/admin/balance?fresh=true`)).json()) as Balance
    bytes = shards.find(({ shard }) => shard === 'kv.0')?.bytes ?? 0
    return true
  })
  return bytes
}
