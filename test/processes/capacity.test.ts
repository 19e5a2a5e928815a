/** Writes more data than nodes have memory for. Replicated data goes to disk; other data is limited to what they can load again. */

import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, expect, test } from 'vitest'
import { DefiniteError } from '../../cluster/src/client/index.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let nodes: Nodes | undefined
afterEach(async () => {
  await nodes?.destroy()
  nodes = undefined
})

/** The heap of a node in megabytes. The node itself needs 27 of them. */
const heap = { NODE_OPTIONS: '--max-old-space-size=80' }
const value = 'x'.repeat(1_000_000)
const body = JSON.stringify(value)
const usedMb = (detail: string) => [...detail.matchAll(/uses (\d+) of/g)].map(([, mb]) => Number(mb))

test('[FU1] nodes accept as much quorum data as they can load again together; deleting makes room', async () => {
  const running = new Nodes({
    members: localMembers(await freeBasePort()),
    config: { keyspaces: { memory: { replication: 'registers', read: 1, write: 3 } } },
  })
  nodes = running
  const key = (number: number) => `${running.url(number)}/kv/memory/${number}`
  const put = (number: number) => asOwner(key(number), { method: 'PUT', body })
  await running.startAll(heap)
  let accepted = 0
  let response = await put(accepted)
  for (; response.status === 200; response = await put(accepted)) accepted++
  const rejection = (await response.json()) as { detail: string }
  expect(rejection).toMatchObject({
    type: 'urn:synod:problem:insufficient-storage',
    status: 507,
    detail: expect.stringMatching(/of 80 MB of its heap.* NODE_OPTIONS=--max-old-space-size=160$/),
  })
  expect(accepted).toBeGreaterThan(10)
  // However fast the writes were, the nodes stopped near 60% of the heap, which is 48 MB.
  expect(usedMb(rejection.detail)).not.toEqual([])
  expect(Math.max(...usedMb(rejection.detail))).toBeLessThan(56)

  await running.stopAll('SIGKILL')
  await running.startAll(heap)
  for (let number = 0; number < accepted; number++) {
    // With a full heap, garbage collection can delay a vote beyond its timeout.
    await until('all nodes respond', async () => {
      response = await asOwner(key(number))
      return response.status !== 503
    })
    expect(await response.json()).toMatchObject({ value })
  }
  const client = connectAsOwner(running.ids.map(id => running.url(id)))
  const more = () => client.put('memory', 'more', value)
  const isCapacityError = (error: unknown) =>
    error instanceof DefiniteError && error.message.startsWith('insufficientStorage')
  await until('a write is refused', () => more().then(() => false, isCapacityError))
  for (let number = 0; number < 0.75 * accepted; number++) await client.delete('memory', String(number))
  await until('there is room again', () => more().then(() => true))
  client.close()
})

test('[AP16] an application stores more than its heap, but rejects growth while its own objects fill the heap', async () => {
  const data = mkdtempSync(join(tmpdir(), 'synod-full-'))
  const program = join(import.meta.dirname, 'application', 'full.ts')
  try {
    const args = ['--max-old-space-size=120', program, data]
    const { stdout } = await promisify(execFile)(process.execPath, args)
    const { refusal, inTransaction, left } = JSON.parse(stdout)
    for (const message of [refusal, inTransaction])
      expect(message).toMatch(/^insufficient storage: n1 uses \d+ of 120 MB of its heap/)
    expect(left).toEqual(['shorter'.length, 1_000_000, 'accepted again'.length])
  } finally {
    rmSync(data, { recursive: true })
  }
})
