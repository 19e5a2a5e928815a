import { expect, test, vi } from 'vitest'
import { nodeWhere } from '../gateway.fixture.ts'
import { askActor } from './node.ts'

test('[KS7] an unknown keyspace is unavailable until the map is confirmed', async () => {
  const unconfirmedMap = vi.fn().mockReturnValue({ keyspaces: { kv: {} } })
  const node = { ...nodeWhere(async () => ({ outcome: 'answered', result: null })), unconfirmedMap }
  const scan = async (keyspace: string) => {
    const request = { type: 'scan', keyspace, deadlineMs: 1_000 }
    return (await askActor(node, 'session', request, undefined)).status
  }
  expect([await scan('kv'), await scan('audit')]).toEqual(['answered', 'unavailable'])
  unconfirmedMap.mockReturnValue(undefined)
  expect(await scan('audit')).toBe('answered')
})
