/** Refuses a `beforeAll` hook that uses a cluster which no test would get. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { TestInfo } from '@playwright/test'
import type { Cluster } from './types.ts'

const refusal =
  'this beforeAll hook uses a cluster that would be discarded, because each test gets a new one: ' +
  'use beforeEach, or share the cluster with test.use({ reuseCluster: true })'

/** Playwright has no public way to tell. Its own fixtures use the first method, and the second in older releases. */
interface HookInfo {
  _currentHookType?(): string | undefined
  readonly _timeoutManager?: { currentRunnableType?(): string }
}

export function isBeforeAll(info: TestInfo): boolean {
  const hook = info as HookInfo
  return (hook._currentHookType?.() ?? hook._timeoutManager?.currentRunnableType?.()) === 'beforeAll'
}

/**
 * Playwright resolves `baseURL` for every hook, even for one that only builds a page. So the hook gets a stand-in, and fails
 * only if it calls that or sends it a request.
 */
export async function withoutCluster(use: (cluster: Cluster) => Promise<void>): Promise<void> {
  let hasRequests = false
  const server = createServer((_request, response) => {
    hasRequests = true
    response.writeHead(503).end(refusal)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const standIn = new Proxy({ url } as Cluster, {
    get(cluster, name) {
      if (name === 'url' || name === 'then') return Reflect.get(cluster, name)
      throw new Error(refusal)
    },
  })
  await use(standIn)
  server.close().closeAllConnections()
  if (hasRequests) throw new Error(refusal)
}
