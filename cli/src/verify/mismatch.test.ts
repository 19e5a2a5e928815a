import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mismatchRoutes } from '@synod/cluster/node/admin/mismatch.ts'
import { MismatchRecord } from '@synod/cluster/node/status/mismatch-record.ts'
import { Hono } from 'hono'
import { expect, onTestFinished, test } from 'vitest'
import type { Finding } from './finding.ts'
import { recordComparison, type Send } from './mismatch.ts'

/** A node that restarts before each request. */
function restartingNode() {
  const folder = mkdtempSync(join(tmpdir(), 'synod-mismatch-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'map.json'), '{}')
  const open = () => new MismatchRecord(folder, () => undefined)
  const send: Send = async (method, url, body) =>
    new Hono()
      .route('/admin/mismatch', mismatchRoutes(open()))
      .request(url, { method, body: JSON.stringify(body) })
  const startCheck = (url = '') => {
    const nodes = [{ id: 'n1', url, mismatchId: open().current?.id }]
    return (result: Pick<Finding, 'verdict' | 'logsOnly'>) =>
      recordComparison(nodes, [{ check: 'replicas', detail: 'kv.0', ...result }], send)
  }
  return { startCheck, recorded: () => open().current?.detail }
}

test('a mismatch survives restarts, and only a comparison of all states clears it', async () => {
  const { startCheck, recorded } = restartingNode()
  expect(await startCheck()({ verdict: 'violated' })).toEqual([])
  await startCheck()({ verdict: 'unknown' })
  expect(await startCheck()({ verdict: 'ok', logsOnly: true })).toEqual([
    expect.stringContaining('equal logs'),
  ])
  expect(recorded()).toBe('kv.0')
  expect(await startCheck()({ verdict: 'ok' })).toEqual([])
  expect(recorded()).toBeUndefined()
})

test('a check does not clear a mismatch that was reported after its start', async () => {
  const { startCheck, recorded } = restartingNode()
  for (let round = 0; round < 2; round++) {
    const finish = startCheck()
    await startCheck()({ verdict: 'violated' })
    await finish({ verdict: 'ok' })
    expect(recorded()).toBe('kv.0')
  }
})

test('a node without the route is reported', async () => {
  expect(await restartingNode().startCheck('/old')({ verdict: 'violated' })).toEqual([
    expect.stringContaining('n1 has not stored the result: HTTP 404'),
  ])
})
