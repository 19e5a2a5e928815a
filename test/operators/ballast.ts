/** Large rows that fill the small disks, and give the slow links something to carry. */

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { until } from '../processes/cluster.fixture.ts'
import { fetchFrom, send, type Target } from '../processes/counted-load.fixture.ts'
import { diskBytes } from './constraints.ts'

/** Sorts after the keys of the ballast, and before those of the workload. */
export const ballastEnd = 'c'
const rowBytes = 100_000
/** A node also reserves the space that it used in the last ten seconds (FU6), so shorter rejections end without a remedy. */
const fullForMs = 12_000
const keptRows = 120
export const ballastBytes: number = keptRows * rowBytes

const pathOf = (row: number): string => `/kv/kv/ballast-${row}`

function contentOf(row: number): string {
  return createHash('shake256', { outputLength: rowBytes * 0.75 })
    .update(`${row}`)
    .digest('base64')
}

/** Writes until the disks are full, and then applies the remedy: it deletes rows, and writes must resume. */
export async function fillDisks(target: Target): Promise<void> {
  let row = 0
  for (let isFull = false; !isFull; row++) {
    assert.ok(row * rowBytes < diskBytes, 'the disks never became full')
    const startMs = performance.now()
    await until(`${pathOf(row)} gets a definite response`, async () => {
      const response = await put(target, row)
      const text = await response.text()
      isFull =
        response.status === 507 &&
        text.includes('disk') &&
        row > keptRows &&
        performance.now() - startMs > fullForMs
      assert.ok(response.ok || isFull, text)
      return true
    })
  }
  while (--row >= keptRows) {
    const operations = [{ op: 'delete', keyspace: 'kv', key: `ballast-${row}` }]
    await send(target, row, '/tx', { method: 'POST', body: JSON.stringify({ operations }) })
  }
  await until('writes are accepted again', async () => {
    const response = await put(target, 0)
    assert.ok(response.ok, await response.text())
    return true
  })
}

function put(target: Target, row: number): Promise<Response> {
  return fetchFrom(target, row, pathOf(row), { method: 'PUT', body: JSON.stringify(contentOf(row)) })
}

export async function checkBallast(target: Target): Promise<void> {
  for (let row = 0; row < keptRows; row++) {
    const { value } = await send<{ value: string }>(target, row, pathOf(row), {})
    assert.ok(value === contentOf(row), `${pathOf(row)} has changed`)
  }
}
