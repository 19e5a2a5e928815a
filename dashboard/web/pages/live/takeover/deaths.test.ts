import type { ChecksView } from '@synod/cli/overview'
import { expect, test } from 'vitest'
import { closeTo, costWords, deathsIn, deathWords } from './deaths.ts'

const lead = (
  group: string,
  node: string,
  fromMs: number,
  end?: { toMs: number; end: 'died' | 'moved' },
) => ({
  group,
  node,
  fromMs,
  ...end,
})
const groups = Object.fromEntries(
  ['orders.0', 'stock.0', 'kv.0'].map((group, place) => [group, { place, members: [] }]),
)
const died = { toMs: 5_000, end: 'died' } as const

test('all groups of a dead node are one takeover, and a lead that was handed over is none', () => {
  const leads = {
    a: lead('orders.0', 'n1', 0, died),
    b: lead('stock.0', 'n1', 0, died),
    c: lead('orders.0', 'n2', 5_015, { toMs: 9_000, end: 'moved' }),
    d: lead('stock.0', 'n3', 5_024),
    e: lead('orders.0', 'n1', 9_000),
  }
  const [death, ...others] = deathsIn({ leads, groups })
  expect(others).toEqual([])
  if (death === undefined) throw new Error('no node failure was found')
  expect(deathWords(death)).toBe('n1 failed. Failover to n2 and n3 took 24 ms.')
  const { from, to } = closeTo(death)
  expect([from < 5_000, to > 5_024, to - from]).toEqual([true, true, 100])
})

test('a failover names the candidate that kept the leadership', () => {
  const leads = {
    a: lead('orders.0', 'n1', 0, died),
    b: { ...lead('orders.0', 'n2', 5_015, { toMs: 5_020, end: 'moved' }), ballot: '2.n2.1-a' },
    c: { ...lead('orders.0', 'n3', 5_024), ballot: '2.n3.1-a' },
  }
  expect(deathsIn({ leads, groups }).map(deathWords)).toEqual(['n1 failed. Failover to n3 took 24 ms.'])
})

test('a failover has the figures of its incident, and no data counts as safe before a later check', () => {
  const incident = { failures: 'At least 3 requests failed', longestWait: '3.90 s' }
  const cost = (atMs: number, known?: typeof incident) =>
    costWords({ fromMs: 5_000, toMs: 5_015 }, known, { atMs } as ChecksView, true)
  expect(cost(5_010)).toBe('Consistency check pending.')
  expect(cost(20_000, incident)).toBe(
    'At least 3 requests failed during this incident. The longest wait was 3.90 s. 0 orders lost.',
  )
})
