import type { ShardMap } from '@synod/actors'
import { expect, test, vi } from 'vitest'
import { UnlistedMembers } from './unlisted-members.ts'

const at = { host: '::1', port: 80 }
const roles = { v: { at }, r: { at, readReplica: true }, x: { at, leaves: true } }

/** `joined`: the roles of n2, n3 and so on: voter, read replica, or decommissioned. */
function monitor(joined: string, later: readonly string[] | undefined, founders = ['n1']) {
  const nodes = Object.fromEntries([...joined].map((role, index) => [`n${index + 2}`, roles[role as 'v']]))
  const map = () => ({ nodes, groups: {} }) as unknown as ShardMap
  const log = vi.fn()
  const config = { node: 'n1', members: founders.map(id => ({ id, ...at })) }
  return { log, unlisted: new UnlistedMembers(config, { map, laterOf: () => later, log }) }
}

test.each([
  ['', [], undefined],
  ['v', [], ['n2']],
  ['r', [], ['n2']],
  ['x', [], undefined],
  ['vv', ['n2', 'n3'], undefined],
  ['vv', ['n2'], undefined],
  ['vvvv', ['n2'], ['n3', 'n4', 'n5']],
  ['xvv', ['n2'], ['n3', 'n4']],
  ['vv', undefined, undefined],
])('[ME19] with the members %j and later %j, the founder must add %j', (joined, later, missing) => {
  const { unlisted } = monitor(joined, later)
  expect(unlisted.check()?.members).toEqual(missing)
  expect(unlisted.metric().samples).toMatchObject([{ value: missing?.length ?? 0 }])
})

test('[ME19] three founders need not list later members', () => {
  expect(monitor('vvv', [], ['n1', 'a', 'b']).unlisted.check()).toBeUndefined()
})

test('[ME19] the remedy is logged once', () => {
  const { unlisted, log } = monitor('v', [])
  unlisted.check()
  unlisted.check()
  const remedy = "Set `later: { n2: '[::1]:80' }` in the configuration file of n1, and restart it."
  expect(log.mock.calls).toMatchObject([['warn', expect.any(String), { remedy }]])
})
