/** Uses the features of cluster version 3 on a released cluster: a VR keyspace, named tokens and a read replica. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { asOwner } from '../as-owner.fixture.ts'
import { type RealCluster, until } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { Acknowledged, Asked } from './confirmed.ts'
import { movedKey } from './reconfigure.ts'
import { get, increment, sendAll } from './requests.ts'

export const vrKeyspace = 'ledger'
export const vrSettings = { [vrKeyspace]: { replication: 'vr' } } as const
/** One keyspace for each replicated log: Paxos and VR. */
export const loggedKeyspaces = ['kv', vrKeyspace] as const

const testToken = (digit: number): string => `synod_${String(digit).repeat(64)}`
/** The only token with a lifetime has already expired, so that no result depends on the date. */
export const tokens = {
  web: { token: testToken(1), scope: { write: [vrKeyspace], read: ['kv'] } },
  monitor: { token: testToken(2), scope: { role: 'metrics' } },
  revoked: { token: testToken(3), scope: { role: 'operator' } },
  expired: { token: testToken(4), scope: { role: 'operator', ttlMs: 1 } },
} as const

/** Its idempotency key is scoped to the token. */
export const writeWithToken: Asked = {
  ...increment(vrKeyspace, 'by-token', 'by token'),
  token: tokens.web.token,
}

export async function registerToken(url: string, name: keyof typeof tokens): Promise<void> {
  const { token, scope } = tokens[name]
  // With a hash, the request is safe to retry.
  const body = JSON.stringify({ ...scope, hash: createHash('sha256').update(token).digest('hex') })
  const request = { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body }
  await until(`the token ${name} is registered`, async () => {
    const response = await asOwner(`${url}/admin/tokens/${name}`, request)
    assert.ok(response.ok, await response.text())
    return true
  })
}

/** The cluster must have been created with `vrSettings`. */
export async function addVersion3Features(
  cluster: RealCluster,
): Promise<Acknowledged & { readReplica: string }> {
  const url = cluster.url(0)
  for (const name of ['web', 'monitor', 'revoked', 'expired'] as const) await registerToken(url, name)
  await sendAll(url, [writeWithToken, { ...get('/kv/kv?prefix=none'), token: tokens.revoked.token }])
  await outputOf(cluster.cli('token', 'revoke', 'revoked'))
  const retries = []
  // The log gets entries of several views.
  for (const primary of ['n2', 'n3', 'n1']) {
    await outputOf(cluster.cli('lead', `${vrKeyspace}.0`, primary))
    retries.push(...(await sendAll(url, [increment(vrKeyspace, movedKey, `primary ${primary}`)])))
  }
  const reads = await sendAll(
    url,
    [movedKey, 'by-token'].map(key => get(`/kv/${vrKeyspace}/${key}`)),
  )
  assert.match(await outputOf(cluster.cli('join', '--read-replica')), /n4 has joined as a read replica/)
  return { retries, reads, readReplica: 'n4' }
}

/** The view of the VR group as a voter reports it. */
export async function vrViewAt(url: string): Promise<number> {
  const groups = (await (await asOwner(`${url}/admin/groups`)).json()) as { group: string; ballot: string }[]
  return Number.parseInt(groups.find(({ group }) => group === `${vrKeyspace}.0`)?.ballot ?? '', 10)
}

/** Returns a view that a group which lost its stored view would not reach by its own elections. */
export async function advanceVrView(url: string, voters: readonly string[]): Promise<number> {
  let target = Number.NaN
  let transfers = 0
  await until('the view has advanced', async () => {
    const body = JSON.stringify({ group: `${vrKeyspace}.0`, node: voters[transfers++ % voters.length] })
    const headers = { 'Content-Type': 'application/json' }
    const response = await asOwner(`${url}/admin/leads`, { method: 'POST', headers, body })
    assert.ok(response.ok, await response.text())
    const view = await vrViewAt(url)
    if (Number.isNaN(target)) target = view + 30
    return view >= target
  })
  return target
}
