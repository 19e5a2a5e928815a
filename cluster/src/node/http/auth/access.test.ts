import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { Access, type Audience, adminToken, type Caller, viewerToken } from './access.ts'
import { cookieName, type Role, signSession } from './signed-sessions.ts'

const admin = adminToken('secret')
const access = new Access({ admin, access: 'access-token', hosts: ['shop.example.org'] })
const withOpenShop = new Access({ admin, isShopOpen: true, hosts: ['shop.example.org'] })
const closed = new Access({ admin, isClosed: true })

const bearer = (token: string) => ({ authorization: `Bearer ${token}` })
const cookie = (role: Role, key = admin) => ({
  cookie: `other=1; ${cookieName(key)}=${signSession(key, 'cookie', role, Date.now())}`,
})
const host = '10.0.0.5:8001'
const own = { origin: `http://${host}` }
const foreign = { origin: 'https://evil.example' }

function caller(headers: Caller['headers'] = {}, more: Partial<Caller> = {}): Caller {
  return { method: 'GET', path: '/', headers: { host, ...headers }, ...more }
}

/** The status for each audience; 200 for those who are let in. */
function answers(gate: Access, asking: Caller): number[] {
  const audiences: Audience[] = ['everybody', 'shop', 'readers', 'admins']
  return audiences.map(audience => gate.check(asking, audience)?.status ?? 200)
}

describe('[ND9] everybody, the shop, readers, admins', () => {
  const post = { method: 'POST' }
  test.each<[string, Caller, number[]]>([
    ['an anonymous caller', caller(), [200, 401, 401, 401]],
    ['that writes', caller({}, post), [200, 401, 401, 401]],
    ['with the access token', caller(bearer('access-token')), [200, 200, 200, 401]],
    ['that writes with it', caller(bearer('access-token'), post), [200, 200, 200, 401]],
    ['with a wrong token', caller(bearer('access-tokem')), [200, 401, 401, 401]],
    ['a scheme in small letters', caller({ authorization: 'bearer  access-token' }), [200, 200, 200, 401]],
    ['with the admin token', caller(bearer(admin), post), [200, 200, 200, 200]],
    ['with the token of another cluster', caller(bearer(adminToken('other'))), [200, 401, 401, 401]],
    ['with the token of a viewer', caller(bearer(viewerToken(admin))), [200, 200, 200, 200]],
    ['that writes as a viewer', caller(bearer(viewerToken(admin)), post), [200, 403, 403, 403]],
  ])('%s', (_who, asking, statuses) => {
    expect(answers(access, asking)).toEqual(statuses)
  })

  test('an open shop opens nothing else, and the rejection says where a token is', () => {
    expect(answers(withOpenShop, caller({}, post))).toEqual([200, 200, 401, 401])
    for (const audience of ['clients', 'metrics'] as const) {
      const { status, detail } = withOpenShop.check(caller(), audience) ?? {}
      expect([status, detail]).toEqual([401, expect.stringMatching(/Authorization: Bearer.*operator-token/)])
    }
    expect(withOpenShop.check(caller(bearer(viewerToken(admin)), post), 'clients')?.status).toBe(403)
  })

  test('an application opens only its health', () => {
    expect(answers(closed, caller({ host: 'localhost:3001' }))).toEqual([200, 401, 401, 401])
    expect(answers(closed, caller(bearer(viewerToken(admin))))).toEqual([200, 200, 200, 200])
    expect(answers(closed, caller({ ...bearer(viewerToken(admin)), upgrade: 'websocket' }))[1]).toBe(403)
    expect(answers(closed, caller(bearer(admin), post))).toEqual([200, 200, 200, 200])
  })
})

describe('[ND10] a name that somebody has pointed at this machine', () => {
  test.each<[string, number]>([
    ['evil.example', 403],
    ['evil.example:8001', 403],
    ['127.0.0.1.evil.example', 403],
    ['localhost.evil.example', 403],
    ['127.0.0.1:8001', 200],
    ['[::1]:8001', 200],
    ['10.0.0.5', 200],
    ['localhost', 200],
    ['LocalHost.:8001', 200],
    ['n1.localhost:8001', 200],
    ['shop.example.org', 200],
    ['Shop.example.org:443', 200],
  ])('%s: %i', (name, status) => {
    expect(answers(withOpenShop, caller({ host: name }))[1]).toBe(status)
    // The next caller is judged anew.
    expect(answers(withOpenShop, caller({ host: 'evil.example' }))[1]).toBe(403)
  })

  test('does not matter to a caller with a token, and the refusal says what to do', () => {
    expect(answers(access, caller({ host: 'n.example', ...bearer('access-token') }))[1]).toBe(200)
    const denied = withOpenShop.check(caller({ host: 'n.example' }), 'shop')
    expect(denied?.detail).toContain('access: { hosts: [n.example] }')
  })
})

describe('[ND11] a page of another site', () => {
  const post = { method: 'POST' }
  test.each<[string, Caller, number]>([
    ['writes', caller(foreign, post), 403],
    ['writes with a token', caller({ ...foreign, ...bearer(admin) }, post), 403],
    ['opens a socket', caller({ ...foreign, upgrade: 'websocket' }), 403],
    ['has no origin', caller({ origin: 'null' }, post), 403],
    ['fetches', caller({ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }), 403],
    ['links here', caller({ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }), 200],
    ['is in fact this one', caller(own, post), 200],
    ['is this one, by a name in the settings', caller({ origin: 'https://shop.example.org' }, post), 200],
    [
      'is this one, behind a proxy with its defaults',
      caller({ origin: 'https://x.example', 'sec-fetch-site': 'same-origin' }, post),
      200,
    ],
  ])('%s', (_what, asking, status) => {
    expect(answers(withOpenShop, asking)[1]).toBe(status)
  })
})

describe('a browser with a cookie', () => {
  test.each<[string, Role | undefined, Caller['headers'], string, number]>([
    ['none', undefined, {}, 'GET', 401],
    ['looks', 'viewer', {}, 'GET', 200],
    ['looks, and would change something', 'viewer', own, 'POST', 403],
    ['looks, and would reset the faults', 'viewer', own, 'DELETE', 403],
    ['operates', 'operator', own, 'POST', 200],
    ['operates, for a page of another site', 'operator', foreign, 'POST', 403],
    ['operates, for a page without an origin', 'operator', { origin: 'null' }, 'POST', 403],
    ['does not say for which page', 'operator', {}, 'DELETE', 403],
    ['opens the feed', 'viewer', { ...own, upgrade: 'websocket' }, 'GET', 200],
    ['opens the feed for another site', 'viewer', { ...foreign, upgrade: 'websocket' }, 'GET', 403],
    ['fetches for another site', 'viewer', { 'sec-fetch-site': 'cross-site' }, 'GET', 403],
  ])('%s', (_what, role, headers, method, status) => {
    const shown = role === undefined ? {} : cookie(role)
    expect(answers(access, caller({ ...shown, ...headers }, { method }))[3]).toBe(status)
  })

  test('is told how to get further, and has the role of its link', () => {
    const viewer = caller({ ...cookie('viewer'), ...own }, { method: 'POST' })
    expect(access.check(viewer, 'admins')?.detail).toContain('cluster link --role operator')
    expect(access.role(viewer)).toBe('viewer')
    expect(access.role(caller(cookie('operator')))).toBe('operator')
  })

  test('of another cluster, or with a link for a cookie, is not let in', () => {
    expect(answers(access, caller(cookie('operator', adminToken('other'))))[3]).toBe(401)
    const link = `${cookieName(admin)}=${signSession(admin, 'link', 'operator', Date.now())}`
    expect(answers(access, caller({ cookie: link }))[3]).toBe(401)
  })
})

test('different secrets have different tokens', () => {
  expect(adminToken('a')).not.toBe(adminToken('b'))
  expect(viewerToken(admin)).not.toBe(admin)
  expect(adminToken('a')).toMatch(/^[0-9a-f]{64}$/)
})

describe('behind a proxy', () => {
  const basic = { authorization: 'Basic YW5uOndvcmQ=' }

  test('[ND9] Basic authentication neither hides a cookie nor replaces it', () => {
    expect(answers(access, caller({ ...basic, ...cookie('viewer') }))).toEqual([200, 200, 200, 200])
    expect(answers(access, caller(basic))).toEqual([200, 401, 401, 401])
  })

  test('[ND11] with Basic authentication, a write by cookie still needs its origin', () => {
    const post = (more: object) => caller({ ...basic, ...cookie('operator'), ...more }, { method: 'POST' })
    expect([own, {}, foreign].map(origin => answers(access, post(origin))[3])).toEqual([200, 403, 403])
  })

  test('[ND11] the documented Host header opens the feed on any port, and a missing port is explained', () => {
    const headers = { ...cookie('viewer'), upgrade: 'websocket', origin: 'https://localhost:8443' }
    const deny = (name: string) => access.check(caller({ ...headers, host: name }), 'admins')
    const directive = 'proxy_set_header Host $http_host'
    expect(deny('localhost:8443')).toBeUndefined()
    expect(deny('localhost')?.detail).toContain(directive)
    expect(
      readFileSync(new URL('../../../../../docs/explanation/security-model.md', import.meta.url), 'utf8'),
    ).toContain(directive)
  })
})
