import { expect, test } from 'vitest'
import { gateway, problemOf } from '../gateway.fixture.ts'

const browser = { Accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', Host: 'n1:8001' }

async function pageOf(why?: string): Promise<string> {
  const { app } = gateway(undefined, undefined, () => why)
  const response = await app.request('http://n1:8001/', { headers: browser })
  expect([response.status, response.headers.get('content-type')]).toEqual([200, 'text/html; charset=UTF-8'])
  expect(response.headers.get('vary')).toBe('Accept')
  return response.text()
}

test('a browser gets a page with links that use its own name for this machine', async () => {
  const page = await pageOf()
  const links = [...page.matchAll(/href="([^"]*)"/g)].map(([, link]) => link)
  expect(links).toEqual(['data:,', 'http://n1:8000/', '/openapi.json', '/metrics'])
  expect(page).toContain('<span class="state ready">ready</span>')
  expect(page).toContain('curl http://n1:8001/kv/kv/greeting')
})

test('the page says why a node is not ready', async () => {
  const page = await pageOf('n2 is away')
  expect(page).toContain('not ready')
  expect(page).toContain('Reason: n2 is away.')
})

test('programs get JSON, and load balancers get the state of the node', async () => {
  const { app } = gateway()
  const answer = await app.request('/', { headers: { Accept: '*/*' } })
  expect(await answer.json()).toEqual({
    status: 'ready',
    cluster: 'shop',
    node: 'n1',
    routes: '/openapi.json',
    metrics: '/metrics',
    statusPage: 'http://127.0.0.1:8000',
  })
  const behind = gateway(undefined, undefined, () => 'n2 is away').app
  for (const method of ['GET', 'HEAD', 'OPTIONS']) {
    for (const path of ['/', '/readyz']) {
      const refused = await behind.request(path, { method })
      expect([method, path, refused.status]).toEqual([method, path, 503])
      if (method !== 'HEAD') expect(await problemOf(refused)).toMatchObject({ status: 503 })
    }
  }
})
