/** The token table: the directory's state machine and three nodes' copies, over a network that the test controls. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { directoryMachine, type TokenTable, tokensOf } from '@synod/actors'
import { nodeOf } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { generateToken, hashToken, TokenVerifier } from '../http/auth/token-verifier.ts'
import { createToken, enableTokens, listTokens, maxTokens, revokeToken } from './routes.ts'
import { ExpiryWarnings, tokenMetrics } from './token-monitor.ts'
import { TokenService } from './token-service.ts'
import { TokenSync, tickMs } from './token-sync.ts'

function cluster() {
  const ids = ['n1', 'n2', 'n3']
  const map = {
    epoch: 1,
    keyspaces: { kv: {} },
    groups: { directory: { group: 'directory', members: ['n1'] } },
  } as never
  const rows = new Map<string, unknown>()
  const store = { get: rows.get.bind(rows), put: rows.set.bind(rows) } as never
  const apply = directoryMachine(map).apply as (store: never, command: never) => object
  const network = { cuts: new Set<string>(), losesResponse: false, sent: 0 }
  const receivers = new Map<string, (table?: TokenTable) => number>()
  const start = (id: string, stored?: TokenTable) => {
    const verifier = new TokenVerifier()
    const adopt = (table?: TokenTable) => {
      if (table && table.version > verifier.table.version) verifier.replace(table)
      return verifier.table.version
    }
    adopt(stored)
    receivers.set(id, adopt)
    const ask = async (to: never, message: { type: string; table?: TokenTable }) => {
      network.sent++
      if (network.cuts.has([id, nodeOf(to)].sort().join())) return { outcome: 'timeout' }
      if (message.type === 'tokens')
        return { outcome: 'answered', result: receivers.get(nodeOf(to))?.(message.table) }
      if (message.type === 'getMap')
        return { outcome: 'answered', result: { type: 'map', map, tokens: tokensOf(store) } }
      const result = { type: 'changed', ...apply(store, message as never) }
      return network.losesResponse ? { outcome: 'timeout' } : { outcome: 'answered', result }
    }
    const shared = { node: { ask } as never, map: () => map }
    const sync = new TokenSync({
      ...shared,
      verifier,
      adopt,
      peers: () => ids.filter(other => other !== id) as never,
    })
    return {
      ...shared,
      verifier,
      clusterVersion: {
        absentFounders: () => [],
        report: () => ({ isNew: false }) as never,
      },
      tokens: { local: () => verifier as never, publish: (table: TokenTable) => sync.publish(table) },
      async ticks(count: number) {
        for (let at = 0; at < count; at++) await sync.tick()
      },
    }
  }
  return { n1: start('n1'), n2: start('n2'), n3: start('n3'), start, network, rows }
}

const metrics = { role: 'metrics' }

test('[TK2] concurrent changes are all kept, and only hashes are stored', async () => {
  const { n1, n2, n3, rows } = cluster()
  await createToken('old', metrics, n1)
  const [a] = await Promise.all([
    createToken('a', metrics, n1),
    revokeToken('old', n2),
    createToken('b', metrics, n3),
  ])
  expect((await listTokens(n2)).tokens.map(({ name }) => name).sort()).toEqual(['a', 'b'])
  expect(JSON.stringify([...rows])).toContain(hashToken(a.token ?? ''))
  expect(JSON.stringify([...rows])).not.toContain(a.token)
})

test('[TK2] a lost response or a repeated request changes the table once', async () => {
  const { n1, n2, network } = cluster()
  network.losesResponse = true
  const request = { write: ['kv'], ttlMs: 3_600_000, hash: hashToken(generateToken()) }
  expect(await createToken('a', request, n1)).toEqual(await createToken('a', request, n2))
  await expect(createToken('a', { ...request, write: ['*'] }, n1)).rejects.toThrow('already exists')
  await expect(createToken('b', request, n1)).rejects.toThrow('already exists')
  await revokeToken('a', n1)
  await expect(revokeToken('a', n1)).rejects.toMatchObject({ status: 404 })
})

test('[TK2] invalid requests and a full table are rejected', async () => {
  const { n1, rows } = cluster()
  await expect(createToken('session', metrics, n1)).rejects.toThrow('reserved')
  await expect(createToken('a b', metrics, n1)).rejects.toThrow('token name')
  await expect(createToken('a', {}, n1)).rejects.toThrow('no permissions')
  await expect(createToken('a', { role: 'viewer', read: ['kv'] }, n1)).rejects.toThrow('cannot be combined')
  await expect(createToken('a', { read: ['vk'] }, n1)).rejects.toThrow('no keyspace "vk"')
  expect(rows.size).toBe(0)
  for (let at = 0; at < maxTokens; at++) await createToken(`t${at}`, metrics, n1)
  await expect(createToken('a', metrics, n1)).rejects.toThrow('at most 256')
})

test('[TK6] a partitioned node is reported, and learns of the revocation from any peer', async () => {
  const { n1, n2, n3, network } = cluster()
  await n3.ticks(1)
  const { token = '' } = await createToken('a', { read: ['kv'] }, n1)
  network.cuts.add('n1,n3').add('n2,n3')
  expect(await revokeToken('a', n1)).toEqual({ pendingNodes: ['n3'] })
  expect(await listTokens(n3)).toMatchObject({ isCurrent: false, tokens: [{ name: 'a' }] })
  expect(n3.verifier.verify(token)).toMatchObject({ name: 'a' })
  await n2.ticks(1)
  network.cuts.delete('n2,n3')
  await n2.ticks(3)
  expect(n3.verifier.verify(token)).toMatchObject({ status: 401 })
})

test('[TK7] a restarted or emptied node accepts only metrics tokens until it reaches the directory', async () => {
  const { n1, n2, n3, network, start } = cluster()
  const { token: scraper = '' } = await createToken('m', metrics, n1)
  const { token = '' } = await createToken('a', { read: ['kv'] }, n1)
  await n2.ticks(1)
  network.cuts.add('n1,n3')
  const restarted = start('n3', n3.verifier.table)
  await restarted.ticks(60)
  expect([scraper, token].map(one => restarted.verifier.verify(one))).toMatchObject([
    { name: 'm' },
    { status: 503 },
  ])
  const emptied = start('n3')
  await n2.ticks(60)
  expect([scraper, token].map(one => emptied.verifier.verify(one))).toMatchObject([
    { name: 'm' },
    { status: 503 },
  ])
  network.cuts.clear()
  await emptied.ticks(1)
  expect(emptied.verifier.verify(token)).toMatchObject({ name: 'a' })
})

test('a node of a cluster without tokens sends one message', async () => {
  const { n2, network } = cluster()
  await n2.ticks(200)
  expect(network.sent).toBe(1)
})

test('revoking a token by its value reports its name, and does not repeat the value', async () => {
  const { n1 } = cluster()
  const { token = '' } = await createToken('leaked', metrics, n1)
  await expect(revokeToken(token, n1)).rejects.toThrow(/nothing was revoked; run: synod token revoke leaked$/)
  await expect(revokeToken(generateToken(), n1)).rejects.toThrow(/^no named token has this value/)
})

const stored = (name: string) =>
  ({ name, role: 'viewer', read: [], write: [], hash: hashToken(name), createdMs: 0 }) as const

test('[TK15] disabled tokens are rejected, and can be enabled, revoked or registered again', async () => {
  const { n1, n2, network, rows } = cluster()
  rows.set('tokens', { version: 1, tokens: [], disabled: ['a', 'b', 'c', 'd'].map(stored) })
  await n2.ticks(1)
  await expect(enableTokens({}, n1)).rejects.toThrow('either all or names')
  await expect(enableTokens({ names: ['a', 'typo'] }, n1)).rejects.toMatchObject({ status: 404 })
  expect(n2.verifier.verify('a')).toMatchObject({ status: 401, reason: 'disabled' })
  await Promise.all([
    enableTokens({ names: ['a', 'b'] }, n1),
    revokeToken('b', n2),
    createToken('c', metrics, n1),
  ])
  expect(await listTokens(n1)).toMatchObject({
    tokens: [{ name: 'a' }, { name: 'c' }],
    disabled: [{ name: 'd' }],
  })
  network.losesResponse = true
  expect(await enableTokens({ all: true }, n1)).toMatchObject({ enabled: [{ name: 'd' }] })
  expect(await enableTokens({ names: ['d'] }, n1)).toMatchObject({ enabled: [] })
  expect(['a', 'b', 'c', 'd'].map(text => n2.verifier.verify(text))).toMatchObject([
    { name: 'a' },
    { status: 401, tokenName: 'b' },
    { status: 401 },
    { name: 'd' },
  ])
})

test.each([
  [90, 14],
  [3, 1],
])('a token for %i days causes %i daily warnings, and one at its expiry', (days, notice) => {
  const dayMs = 86_400_000
  const tokens = [{ ...stored('web'), expiresMs: days * dayMs }, stored('unlimited')]
  const table = { version: 1, tokens: tokens.map(token => ({ ...token, signingKey: '' })) }
  const lines: string[] = []
  const warnings = new ExpiryWarnings((_, message) => lines.push(message.slice(0, 17)))
  for (let day = 0; day < 100; day += 0.25) warnings.check(table, day * dayMs)
  expect(lines).toEqual([...Array(notice).fill('token web expires'), 'token web expired'])
  const expiring = (day: number) => tokenMetrics(table, day * dayMs)[1]?.samples.map(({ value }) => value)
  expect([0, days - notice, days, days + 1].flatMap(expiring)).toEqual([0, 1, 1, 0])
})

test('[TK6] an idle node passes on a new table within three ticks, and only once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-tokens-'))
  vi.useFakeTimers()
  onTestFinished(() => {
    vi.useRealTimers()
    rmSync(folder, { recursive: true })
  })
  const verifier = new TokenVerifier()
  verifier.isConfirmed = true
  const service = new TokenService(verifier, { folder, isNew: true, timeline: undefined }, () => undefined)
  const ask = vi.fn(async () => ({ outcome: 'answered', result: 1 }))
  service.start({
    running: { node: 'n1', ask, ready: () => true },
    present: { nodes: () => [{ id: 'n2' }] },
    timeline: () => undefined,
  } as never)
  await vi.advanceTimersByTimeAsync(tickMs)
  service.placement.config({ version: 1, tokens: [] })
  for (const ticks of [3, 20]) {
    await vi.advanceTimersByTimeAsync(ticks * tickMs)
    expect(ask).toHaveBeenCalledTimes(1)
  }
  service.stop()
  service.placement.config({ version: 2, tokens: [] })
  expect(vi.getTimerCount()).toBe(0)
})
