import { expect, test, vi } from 'vitest'
import { respond } from './responder.ts'

test.each([
  [4, 1],
  [undefined, 0],
])('[SG53] a poll with the journalVersion %s takes work %i times', async (journalVersion, times) => {
  const offers = { poll: vi.fn(async () => ({ items: [] })), announce: vi.fn() }
  const group = {
    offers,
    changeStream: { hasState: true },
    replica: { leads: true, node: 'n1', members: ['n1'] },
  }
  const ports = { log: vi.fn(), node: { ask: vi.fn() } }
  const query = { type: 'work', types: ['mail'], limit: 1, journalVersion }
  await respond(group as never, query as never, {} as never, ports as never)
  expect(offers.poll).toHaveBeenCalledTimes(times)
  expect([offers.announce.mock.calls, ports.log.mock.calls]).toEqual([[], []])
})
