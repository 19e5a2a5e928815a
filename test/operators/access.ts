/** Checks which credentials each node accepts. */
import assert from 'node:assert/strict'
import { until } from '../processes/cluster.fixture.ts'
import type { Deployment } from './deployment.ts'
import { allNodes, type Model } from './model.ts'

/** `issued`: every named token that was ever created, by name. */
export async function checkAccess(
  cluster: Deployment,
  model: Model,
  issued: ReadonlyMap<string, string>,
): Promise<void> {
  for (const node of allNodes(model)) {
    const url = cluster.url(node)
    for (const [name, token] of issued) {
      const actual = [
        await statusOf(`${url}/kv/kv?limit=1`, token),
        await statusOf(`${url}/admin/backup`, token),
      ]
      const expected = model.tokens.includes(name) ? [200, 403] : [401, 401]
      assert.deepEqual(
        actual,
        expected,
        `${node} responds to token ${name} with ${actual}, expected ${expected}`,
      )
    }
    for (const token of cluster.credentials.retiredTokens)
      assert.equal(await statusOf(`${url}/admin/map`, token), 401, `${node} accepts a retired secret`)
    if (model.tlsMode === 'require') {
      const response = await fetch(`${url.replace('https:', 'http:')}/kv/kv?limit=1`)
      assert.match(await response.text(), /TLS is required/, `${node} accepts plaintext`)
    }
  }
}

/** The first definite response counts, so a node cannot accept a revoked token even once. */
async function statusOf(url: string, token: string): Promise<number> {
  let status = 0
  await until(`${url} gets a definite response`, async () => {
    const response = await fetch(url, { headers: { Authorization: `Bearer ${token}` } })
    await response.arrayBuffer()
    status = response.status
    return status !== 503 && status !== 504
  })
  return status
}
