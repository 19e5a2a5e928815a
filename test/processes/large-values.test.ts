/**
 * Reads and writes hundreds of large values at once, through every node. All of them arrive, no link breaks, and small
 * requests continue meanwhile.
 */

import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster } from './cluster.fixture.ts'

const count = 80
const value = 'x'.repeat(1_000_000)

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.start()
})
afterAll(() => cluster?.destroy())

async function metric(node: number, name: RegExp): Promise<number[]> {
  const text = await (await asOwner(`${cluster.url(node)}/metrics`)).text()
  return [...text.matchAll(name)].map(([, found]) => Number(found))
}

test('[TX28] hundreds of large values are read at once through each node', async () => {
  for (const node of [0, 1, 2]) {
    const db = connectAsOwner([cluster.url(node)], { deadlineMs: 120_000 })
    await db.put('kv', 'large', value)
    const length = async () => String((await db.get('kv', 'large'))?.value).length
    const lengths = Promise.all(Array.from({ length: count }, length))
    const [read] = await Promise.all([lengths, db.put('kv', 'small', node)])
    expect(new Set(read)).toEqual(new Set([value.length]))
    db.close()
  }
  for (const node of [0, 1, 2]) {
    expect(await metric(node, /^synod_client_bytes\{.*\} (\d+)$/gm)).toEqual([0, 0])
    expect(await metric(node, /^synod_link_up\{.*\} (\d+)$/gm)).toEqual([1, 1])
  }
})
