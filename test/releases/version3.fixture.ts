/** Checks that the features of version3.ts work. */
import { expect } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import type { RealCluster } from '../processes/cluster.fixture.ts'
import { expectWritable } from './cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { Asked } from './confirmed.ts'
import { movedKey } from './reconfigure.ts'
import { get, send } from './requests.ts'
import { loggedKeyspaces, registerToken, tokens, vrKeyspace, writeWithToken } from './version3.ts'

async function statusWith(url: string, name: keyof typeof tokens, request: Asked): Promise<number> {
  return (await send(url, { ...request, token: tokens[name].token })).status
}

const readKv = get(`/kv/kv/${movedKey}`)

async function expectWebScope(url: string): Promise<void> {
  const put = (keyspace: string): Asked => ({ method: 'PUT', path: `/kv/${keyspace}/web`, body: 1 })
  expect(await statusWith(url, 'web', readKv)).toBe(200)
  expect(await statusWith(url, 'web', put(vrKeyspace))).toBe(200)
  for (const request of [put('kv'), get('/kv/stock/a'), get('/admin/status')])
    expect(await statusWith(url, 'web', request), request.path).toBe(403)
}

export async function expectTokens(url: string): Promise<void> {
  await expectWebScope(url)
  expect(await statusWith(url, 'monitor', get('/metrics'))).toBe(200)
  expect(await statusWith(url, 'monitor', readKv)).toBe(403)
  for (const name of ['revoked', 'expired'] as const)
    expect(await statusWith(url, name, readKv), name).toBe(401)
  expect(await statusWith(url, 'web', writeWithToken)).toBe(200)
  const { answer } = await send(url, get(`/kv/${vrKeyspace}/by-token`))
  expect(answer, 'the retry has no effect').toMatchObject({ value: 1 })
}

/** A backup of release 0.3.0 contains no tokens. */
export async function expectTokensAfterRestore(url: string): Promise<void> {
  for (const name of ['web', 'revoked'] as const) expect(await statusWith(url, name, readKv), name).toBe(401)
  await registerToken(url, 'web')
  await expect.poll(() => statusWith(url, 'web', readKv)).toBe(200)
  await expectWebScope(url)
}

/** Since 0.4.0, a backup contains the tokens, and a restore disables them. */
export async function expectRestoredTokens(cluster: RealCluster): Promise<void> {
  const url = cluster.url(0)
  expect(await statusWith(url, 'web', readKv)).toBe(401)
  await outputOf(cluster.cli('token', 'enable', '--all'))
  await expect.poll(() => statusWith(url, 'web', readKv)).toBe(200)
  await expectTokens(url)
}

export async function expectVr(cluster: RealCluster): Promise<void> {
  await expectWritable(cluster, `/kv/${vrKeyspace}/written-later`)
  const map = async (): Promise<unknown> => (await asOwner(`${cluster.url(0)}/admin/map`)).json()
  await expect.poll(map).toMatchObject({ groups: { [`${vrKeyspace}.0`]: { protocol: 'vr' } } })
}

/** The node serves old and new rows from its own copy. */
export async function expectReadReplica(cluster: RealCluster, node: string): Promise<void> {
  const url = `http://127.0.0.1:${cluster.port + Number(node.slice(1))}`
  for (const keyspace of loggedKeyspaces) {
    const stored = await send(cluster.url(0), get(`/kv/${keyspace}/${movedKey}`))
    const written = await expectWritable(cluster, `/kv/${keyspace}/for-the-replica`)
    for (const { path, answer } of [stored, written]) {
      await expect
        .poll(() => send(url, get(`${path}?maxAgeMs=600000`)))
        .toMatchObject({ status: 200, answer: { ...(answer as object), local: true } })
    }
  }
  expect((await send(url, get('/metrics'))).answer).toMatch(/^synod_read_replica\S* 1$/m)
}
