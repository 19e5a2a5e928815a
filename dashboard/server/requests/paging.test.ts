import type { FoundRequest } from '@synod/cli'
import type { RequestQuery } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { pageBefore } from './paging.ts'

test('the pages contain each request once', async () => {
  // Seven requests share each timestamp.
  const all = Array.from({ length: 3_000 }, (_, index) => ({
    atMs: 9_000 - Math.floor(index / 7) / 2,
    spanId: index.toString(16).padStart(16, '0'),
  })) as FoundRequest[]
  const find = async ({ toMs, limit }: RequestQuery) => ({
    requests: all.filter(({ atMs }) => atMs <= toMs).slice(0, limit),
    found: 0,
    missing: [],
  })
  const seen: string[] = []
  for (let cursor: string | undefined = '9001_'; cursor !== undefined; ) {
    const page = await pageBefore({ find }, cursor, 12)
    seen.push(...page.requests.map(({ spanId }) => spanId))
    cursor = page.older
  }
  expect(seen.sort()).toEqual(all.map(({ spanId }) => spanId))
})

test('the last request of a page is not repeated if its timestamp shifts', async () => {
  const requests = [
    { atMs: 8_999.999, spanId: 'b', route: 'PUT /kv' },
    { atMs: 8_990, spanId: 'a', route: 'PUT /kv' },
  ] as FoundRequest[]
  const find = async () => ({ requests, found: 2, missing: [] })
  expect((await pageBefore({ find }, '9000_b', 12)).requests).toEqual(requests.slice(1))
})
