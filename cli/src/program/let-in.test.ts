/** `cluster token` and `cluster link`, for a server of this process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { adminToken, viewerToken } from '@synod/cluster/node/http/auth/access.ts'
import { roleOf } from '@synod/cluster/node/http/auth/signed-sessions.ts'
import { leaveToken } from '@synod/cluster/process/port-token.ts'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { cluster } from './program.fixture.ts'

const admin = adminToken('secret')
let home: string
let remove: () => void
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'synod-home-'))
  vi.stubEnv('HOME', home)
  remove = leaveToken({ address: '127.0.0.1', port: 8001 }, admin, reason => expect.unreachable(reason))
})
afterEach(() => {
  remove()
  vi.unstubAllEnvs()
  rmSync(home, { recursive: true })
})

test('[ND12] token prints one for a viewer, or for an operator', async () => {
  expect((await cluster('token', '--url', '8001')).out).toBe(`${viewerToken(admin)}\n`)
  const url = 'http://127.0.0.1:8001/_synod'
  expect((await cluster('token', '--url', url, '--role', 'operator')).out).toBe(`${admin}\n`)
})

test.each([
  [[], 'http://127.0.0.1:8001', 'operator'],
  [['--role', 'viewer'], 'http://127.0.0.1:8001', 'viewer'],
  [['--address', 'https://synod.example'], 'https://synod.example', 'viewer'],
  [['--address', 'http://localhost:9000/'], 'http://localhost:9000', 'operator'],
])('link %j leads to %s, for a %s', async (options, origin, role) => {
  const { out } = await cluster('link', '--url', '8001', ...options)
  const link = new URL(out.split('\n')[0] ?? '')
  expect([link.origin, link.pathname]).toEqual([origin, '/enter'])
  expect(roleOf(admin, 'link', link.searchParams.get('pass') ?? '', Date.now())).toBe(role)
})

test('[ND12] for a server of somebody else, they say whom to ask', async () => {
  for (const command of ['token', 'link']) {
    const { code, err } = await cluster(command, '--url', '8002')
    expect([code, err]).toEqual([
      1,
      expect.stringContaining('the current user has no server at http://127.0.0.1:8002'),
    ])
  }
})
