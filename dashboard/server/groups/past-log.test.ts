import type { RecordingEntry } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { gridOf } from './cells.ts'
import { pastLogs } from './past-log.ts'

let event = 0
const handled = (node: string, type: string, slot: number, from = 'n1'): RecordingEntry => ({
  ...{ kind: 'handled', node, process: node, event: ++event, atMs: event, cause: 0, tookMs: 1 },
  ...{ actor: `${node}/acceptor/kv.0`, type, from: `${from}/proposer/kv.0`, wrote: false, threw: false },
  subject: { slot, ...(type === 'accept' && { term: '4.n1.1' }) },
})

test('a member has applied what it knew to be chosen, up to the first slot that it asked for', () => {
  const entries = [
    ...['n1', 'n2', 'n3'].flatMap(node => [handled(node, 'heartbeat', 7), handled(node, 'accept', 8)]),
    handled('n1', 'chosen', 8),
    handled('n1', 'accept', 9),
    handled('n1', 'fetch', 6, 'n3'),
  ]
  const other = { ...handled('n2', 'accept', 10), actor: 'n2/acceptor/stock.0' } as RecordingEntry
  const logs = pastLogs([...entries, other], 'kv.0')
  expect(gridOf(logs, 5, 10, 8).replicas).toEqual({
    n1: { applied: 8, cells: 'aaaav.' },
    n2: { applied: 7, cells: 'aaav..' },
    n3: { applied: 5, cells: 'ammv..' },
  })
  const later = pastLogs([...entries, handled('n3', 'fetched', 6)], 'kv.0')
  expect(later.find(({ node }) => node === 'n3')?.applied).toBe(7)
})
