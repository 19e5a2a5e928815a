/** Readiness of a node that returns after the others have compacted their logs. */

import { expect, onTestFinished, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

test('[ND21] /readyz is 503 during a state transfer, and 200 on the other nodes', async () => {
  const cluster = await RealCluster.start('--faults')
  onTestFinished(() => cluster.destroy())
  const readyz = (node: number) => fetch(`${cluster.url(node)}/readyz`)
  const fault = async (...args: string[]) =>
    expect(await cluster.cli('fault', ...args)).toMatchObject({ code: 0, stderr: '' })
  await fault('drop', '--type', 'replica.snapshotChunk')
  await cluster.fault({ kind: 'kill', node: 'n3' })
  const body = JSON.stringify('x'.repeat(200_000))
  const put = async () => (await asOwner(`${cluster.url(0)}/kv/kv/a`, { method: 'PUT', body })).ok
  for (let count = 0; count < 60; count++) await until('a write succeeds', put)
  for (const node of [0, 1]) {
    await until('the log is compacted', async () =>
      (await cluster.groups(node)).some(group => 'base' in group && Number(group.base) > 10),
    )
  }
  await cluster.fault({ kind: 'restart', node: 'n3' })
  await until('n3 reports its missing slots', async () =>
    /catching up: kv\.\d+ has applied \d of \d\d slots"/.test(await (await readyz(2)).text()),
  )
  await until('the status reports n3', async () =>
    (await cluster.cli('status')).stdout.includes('n3 is lagging'),
  )
  const responses = await Promise.all([0, 1, 2].map(readyz))
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 503])
  await fault('reset')
  await until('n3 is ready', async () => (await readyz(2)).ok)
})
