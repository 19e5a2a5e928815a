/** The configured retention of idempotency keys, and their metrics, on a real node. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'

test('[EO5] a key expires after idempotency.retentionMs, and does not execute again', async () => {
  const config = join(historyFolder(), 'cluster.yaml')
  writeFileSync(config, 'nodes: 1\nidempotency: { retentionMs: 1000 }\n')
  const cluster = await RealCluster.start('--config', config)
  onTestFinished(() => cluster.destroy())
  const url = `${cluster.url(0)}/kv/kv/a`
  const put = async () =>
    (await asOwner(url, { method: 'PUT', body: '1', headers: { 'Idempotency-Key': 'k' } })).json()
  const first = await put()
  await expect.poll(put).toMatchObject({ status: 410, type: 'urn:synod:problem:expired' })
  expect(await (await asOwner(url)).json()).toEqual(first)
  const metrics = await (await asOwner(`${cluster.url(0)}/metrics`)).text()
  for (const name of ['keys', 'bytes', 'capacity_bytes', 'expired_results_total', 'rejections_total'])
    expect(metrics).toContain(`synod_idempotency_${name}{group=`)
})
