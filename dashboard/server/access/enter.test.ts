import { type Role, signSession } from '@synod/cli/edge'
import fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { enterRoute } from './enter.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const adminToken = 'a1'.repeat(32)
const app = enterRoute(adminToken, 8000)

const linkFor = (role: Role) => signSession(adminToken, 'link', role, Date.now())

async function enter(pass: string, headers: Record<string, string> = {}) {
  const answer = await app.request(`/enter?pass=${pass}`, { headers })
  const cookie = answer.headers.get('set-cookie') ?? ''
  return { status: answer.status, cookie, headers: answer.headers, text: await answer.text() }
}

describe('a link', () => {
  test('becomes a cookie that no script and no other site can use, and leaves the address', async () => {
    const { status, cookie, headers, text } = await enter(linkFor('viewer'))
    expect(status).toBe(200)
    expect(cookie).toMatch(
      /^synod-[\w-]{8}=viewer\.\d+\.[\w-]{43}; Path=\/; Max-Age=604800; HttpOnly; SameSite=Strict$/,
    )
    expect(text).toContain('content="0;url=./"')
    expect(text).not.toContain('pass=')
    expect(headers.get('referrer-policy')).toBe('no-referrer')
    expect(headers.get('cache-control')).toBe('no-store')
  })

  test('gives a cookie for encrypted connections only, if a proxy speaks TLS', async () => {
    expect((await enter(linkFor('viewer'), { 'x-forwarded-proto': 'https' })).cookie).toMatch(/; Secure$/)
    expect((await enter(linkFor('viewer'), { forwarded: 'for=1.2.3.4;proto=https' })).cookie).toMatch(
      /; Secure$/,
    )
  })

  test('works for ten minutes', async () => {
    const link = linkFor('viewer')
    vi.advanceTimersByTime(599_000)
    expect((await enter(link)).status).toBe(200)
    vi.advanceTimersByTime(2_000)
    expect(await enter(link)).toMatchObject({
      status: 401,
      cookie: '',
      text: expect.stringContaining('expired'),
    })
  })

  test.each<[string, () => string]>([
    ['of another cluster', () => signSession('b2'.repeat(32), 'link', 'operator', Date.now())],
    ['with a better role', () => linkFor('viewer').replace('viewer', 'operator')],
    ['with a later end', () => linkFor('viewer').replace(/\d+/, end => `${Number(end) + 1}`)],
    ['with a role that does not exist', () => linkFor('admin' as Role)],
    ['that is a cookie', () => signSession(adminToken, 'cookie', 'viewer', Date.now())],
    ['that is empty', () => ''],
  ])('%s opens nothing', async (_what, pass) => {
    expect(await enter(pass())).toMatchObject({ status: 401, cookie: '' })
  })

  test('cannot be guessed from its form', async () => {
    await fc.assert(
      fc.asyncProperty(fc.string(), fc.nat(), async (text, end) => {
        for (const pass of [
          text,
          `viewer.${end}.${text}`,
          `operator.${end}.${text.padEnd(43, 'A').slice(0, 43)}`,
        ])
          expect((await enter(encodeURIComponent(pass))).status).toBe(401)
      }),
    )
  })
})
