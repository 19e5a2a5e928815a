import { expect, test } from 'vitest'
import { healthStatusOf } from '../overview/health/status.ts'
import { down, overviewWith, partition } from '../overview/overview.fixture.ts'
import { healthLines } from './health-lines.ts'

test('each remedy is a command for the same cluster that can be copied', () => {
  const verdict = healthStatusOf(overviewWith(3, partition(['n1', 'n2'], ['n3']), down('n1')))
  const [first, requests, ...ways] = healthLines(verdict, ['--data', '/my data'])
  expect(first).toMatch(/^The cluster is unavailable\. n1 was killed and n3 is isolated/)
  expect(requests).toContain('Either action restores service:')
  expect(ways.map(line => line.replace(/\S*( -y)? ?pnpm/, 'pnpm'))).toEqual([
    "  Heal the partition  pnpm cluster fault heal --data '/my data'",
    "  Restart n1          pnpm cluster fault restart n1 --data '/my data'",
  ])
})

test('a cluster without trouble needs one line', () => {
  expect(healthLines(healthStatusOf(overviewWith(3)), [])).toHaveLength(1)
})

test('suggested commands reach the same cluster, and outranked problems are listed', () => {
  const verdict = healthStatusOf({
    ...overviewWith(3, down('n1', 'silent')),
    backup: { problem: 'no space' },
  })
  const lines = healthLines(verdict, ['--url', 'http://127.0.0.1:3002/_synod'], false)
  expect(lines[1]).toContain(' replace n1 NEW_NODE --url http://127.0.0.1:3002/_synod).')
  expect(lines.at(-1)).toBe('Also: Backups are failing.')
})
