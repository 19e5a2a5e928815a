import type { FoundRequest } from '@synod/cli'
import type { RequestQuery } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { OlderRequests } from './older-requests.ts'

function request(spanId: string, atMs: number, tookMs: number): FoundRequest {
  return {
    traceId: spanId,
    spanId,
    atMs,
    tookMs,
    node: 'n1',
    route: 'GET /kv',
    path: '/kv',
    status: 200,
    outcome: 'ok',
    client: '',
    kept: false,
  }
}

/** Of the last hour, until `toMs`. */
const hour = (toMs: number): RequestQuery => {
  return { fromMs: toMs - 3_600_000, toMs, order: 'longest', limit: 3 }
}

test('the nodes search for a long list now and then, and what is new is added', async () => {
  const searched: number[] = []
  const asked: number[] = []
  const news = [request('running', 3_999_000, 1_500), request('new', 4_001_000, 70)]
  const requests = new OlderRequests(
    {
      find({ fromMs }) {
        asked.push(fromMs)
        return { requests: news, found: news.length }
      },
    },
    async ({ toMs }) => {
      searched.push(toMs)
      const old = [
        request('gone', 400_500, 90),
        request('running', 3_999_000, 1_500),
        request('old', 9e5, 50),
      ]
      return { requests: old, found: 3, missing: ['n3'] }
    },
  )
  expect((await requests.find(hour(4_000_000))).requests).toHaveLength(3)
  const { requests: listed, missing } = await requests.find(hour(4_002_000))
  expect(listed.map(({ spanId }) => spanId)).toEqual(['running', 'new', 'old'])
  expect([missing, searched, asked]).toEqual([['n3'], [4_000_000], [4_000_000]])
  await requests.find({ ...hour(4_002_000), failed: true })
  await requests.find(hour(4_030_000))
  expect(searched).toEqual([4_000_000, 4_002_000, 4_030_000])
})

test('a search that failed is begun again', async () => {
  const answers = [Promise.reject(new Error('no node answers')), { requests: [], found: 0, missing: [] }]
  const newest = { find: () => ({ requests: [], found: 0 }) }
  const requests = new OlderRequests(
    newest,
    async () => answers.shift() ?? Promise.reject(new Error('asked')),
  )
  await expect(requests.find(hour(4_000_000))).rejects.toThrow('no node answers')
  expect(await requests.find(hour(4_000_500))).toMatchObject({ found: 0 })
})
