/** Keyspaces begin and end while clients write. Without the shop, the first one by name would keep all answers. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LinkStatus } from '@synod/runtime/host'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, root, until } from './cluster.fixture.ts'
import { historyFolder, startLoad } from './load.fixture.ts'

const folder = historyFolder()
let cluster: RealCluster
beforeAll(async () => {
  const config = join(folder, 'cluster.yaml')
  writeFileSync(config, 'shop: false\n')
  cluster = await RealCluster.start('--config', config)
})
afterAll(() => cluster?.destroy())

const run = async (...args: readonly string[]) => {
  const { code, stdout, stderr } = await cluster.cli('keyspace', ...args)
  return { code, said: stdout + stderr }
}

async function send(url: string, method: string, path: string, body?: unknown, key?: string) {
  const headers = { 'Content-Type': 'application/json', ...(key !== undefined && { 'Idempotency-Key': key }) }
  const response = await asOwner(url + path, {
    method,
    headers,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  })
  return { status: response.status, body: (await response.json()) as unknown }
}

/** Happens once, so all answers are equal. */
const order = (url: string) =>
  send(
    url,
    'POST',
    '/tx',
    { operations: [{ op: 'add', keyspace: 'kv', key: 'n', amount: 1, initial: 0 }] },
    'once',
  )

/** Each node writes a key of its own and a common one, and reads those of the others. */
async function useOn(of: RealCluster, keyspace: string): Promise<void> {
  for (const [at, url] of of.urls.entries()) {
    expect(await send(url, 'PUT', `/kv/${keyspace}/x${at}`, at)).toMatchObject({ status: 200 })
    const operations = [
      { op: 'put', keyspace, key: 'both', value: at },
      { op: 'put', keyspace: 'kv', key: 'both', value: at },
    ]
    expect(await send(url, 'POST', '/tx', { operations })).toMatchObject({ status: 200 })
  }
  for (const url of of.urls)
    expect(await send(url, 'GET', `/kv/${keyspace}/x0`)).toMatchObject({ status: 200, body: { value: 0 } })
}

test('[KS1, KS2, KS4] a new keyspace serves on all nodes at once, and repeated requests get their first answer', async () => {
  const first = await order(cluster.url(0))
  expect(first).toMatchObject({ status: 200 })
  const load = await startLoad('register', cluster.url(0), {
    history: join(folder, 'registers.jsonl'),
    users: 4,
  })
  expect(await run('add', 'carts')).toEqual({
    code: 0,
    said: 'keyspace carts is ready, on the replication groups of kv\n',
  })
  await useOn(cluster, 'carts')
  for (const url of cluster.urls) expect(await order(url)).toEqual(first)
  await load.end()

  await cluster.signal('n2', 'SIGKILL')
  await cluster.allReady()
  await useOn(cluster, 'carts')
  expect(await run('add', 'lists')).toMatchObject({ code: 0 })
  await cluster.killAll()
  await cluster.start()
  await useOn(cluster, 'lists')
  await useOn(cluster, 'carts')
  expect(await order(cluster.url(1))).toEqual(first)
  await cluster.verified()

  const file = join(folder, 'all.synod')
  expect(await cluster.cli('backup', file)).toMatchObject({ code: 0 })
  const other = await RealCluster.start('--restore', file, '--nodes', '1')
  try {
    // The id of the transaction names the keyspace that keeps the answers now.
    expect(await order(other.url(0))).toMatchObject({ status: 200, body: { results: [{ value: 1 }] } })
    expect(await send(other.url(0), 'GET', '/kv/carts/x1')).toMatchObject({ status: 200, body: { value: 1 } })
    await useOn(other, 'carts')
    await other.verified()
  } finally {
    await other.destroy()
    rmSync(file)
  }
})

test('[KS2, ME5] a node that was away hears of it when it is back, also if nobody calls it', async () => {
  await cluster.signal('n3', 'SIGSTOP')
  try {
    for (const at of [0, 1])
      await until('the others miss it', async () => {
        const links = await (await asOwner(`${cluster.url(at)}/admin/links`)).json()
        return (links as LinkStatus[]).some(({ peer, state }) => peer === 'n3' && state !== 'connected')
      })
    expect(await run('add', 'late')).toMatchObject({ code: 0 })
  } finally {
    await cluster.signal('n3', 'SIGCONT')
  }
  await until('n3 knows it', async () => (await send(cluster.url(2), 'GET', '/kv/late')).status === 200)
})

test('the commands of the page do what it says', async () => {
  const page = readFileSync(join(root, 'docs/reference/configuration.md'), 'utf8')
  const lines = [...page.matchAll(/^synod (keyspace .*?)(?: +#.*)?$/gm)].map(([, line = '']) => line)
  expect(await run('remove', 'carts', '--with-data')).toMatchObject({ code: 0 })
  let last = ''
  for (const line of lines) {
    // The page is about a cluster with the shop.
    const [verb = '', ...args] = line.replace('--groups orders', '--groups kv').split(' ')
    const { code, stdout, stderr } = await cluster.cli(verb, ...args)
    expect({ line, code, stderr }).toEqual({ line, code: 0, stderr: '' })
    last = stdout
  }
  expect(last).toBe('keyspace carts removed\n')
})

test('[KS3] a keyspace with rows stays, unless they are to be deleted; then nothing of it is left', async () => {
  expect(await run('add', 'notes')).toMatchObject({ code: 0 })
  await useOn(cluster, 'notes')
  expect(await run('remove', 'notes')).toMatchObject({
    code: 1,
    said: expect.stringContaining('notes has rows'),
  })
  await useOn(cluster, 'notes')
  // They write until they are told that there is no such keyspace, or that it ends.
  const writers = cluster.urls.map(async (url, at) => {
    for (let count = 0; ; count++) {
      const { status } = await send(url, 'PUT', `/kv/notes/${at}-${count}`, count)
      if (status !== 200) return status
    }
  })
  expect(await run('remove', 'notes', '--with-data')).toEqual({
    code: 0,
    said: 'keyspace notes removed\n',
  })
  expect(await Promise.all(writers)).toEqual([404, 404, 404])
  const order = async (method: string) =>
    (await asOwner(`${cluster.url(2)}/admin/keyspaces/notes`, { method })).status
  expect([await order('PUT'), await order('PUT')]).toEqual([200, 200])
  expect(await send(cluster.url(1), 'GET', '/kv/notes')).toMatchObject({ body: { entries: [] } })
  expect([await order('DELETE'), await order('DELETE')]).toEqual([200, 200])
})
