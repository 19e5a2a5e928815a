import type { RunList } from '@synod/cluster/node/admin/saga-messages.ts'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { job } from '../../runs/jobs/model/definition.ts'
import { startOrders } from './admin.fixture.ts'

const Mail = job({ type: 'mails', run: () => 'sent' })
const keys = ['a', 'a-1', 'a/1', 'a/2', 'aé', ...Array.from({ length: 1_100 }, (_, at) => `b${at}`)].sort()
let member: Awaited<ReturnType<typeof startOrders>>

async function get(path: string, query: Record<string, string> = {}): Promise<unknown> {
  const headers = { authorization: `Bearer ${member.token}` }
  return (await fetch(`${member.url}/admin/sagas/${path}?${new URLSearchParams(query)}`, { headers })).json()
}

async function pagesOf(query: Record<string, string>): Promise<string[][]> {
  const { runs, next } = (await get('runs', query)) as RunList
  return [runs.map(({ key }) => key), ...(next === undefined ? [] : await pagesOf({ ...query, after: next }))]
}

beforeAll(async () => {
  member = await startOrders(1, { runs: [Mail] })
  for (let at = 0; at < keys.length; at += 100)
    await member.app.transaction(async tx => {
      await Promise.all(keys.slice(at, at + 100).map(key => tx.run(Mail, key, {}, { delayMs: 3_600_000 })))
    })
  await member.app.sagas.cancel(Mail, 'b999')
})
afterAll(() => member.stop())

test.each(['a', 'a/', 'a/2', 'b10', 'c', '/'])(
  'the pages for the prefix %s have each match once',
  async prefix => {
    expect((await pagesOf({ prefix, limit: '4' })).flat()).toEqual(keys.filter(key => key.startsWith(prefix)))
  },
)

test('a request ends at its budget, and the next one continues', async () => {
  await expect.poll(() => pagesOf({ prefix: 'b', state: 'failed' })).toEqual([[], ['b999']])
})
