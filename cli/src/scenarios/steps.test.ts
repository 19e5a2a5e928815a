import { expect, test } from 'vitest'
import { coordinatorDies } from './coordinator-dies.ts'
import { customers, failover } from './steps.ts'

const nodes = { n1: { state: 'killed', sinceMs: 2_000 }, n2: { state: 'ready' } }
const overview = (stockLeader = 'n2') => ({
  nodes,
  groups: { 'orders.0': { leader: 'n2' }, 'stock.0': { leader: stockLeader } },
})

function contextWith(parts: object) {
  return {
    cast: { leader: 'n1' },
    brokenMs: 1_000,
    followed: [],
    look: async () => overview(),
    ask: async () => ({ type: 'transactions', inDoubt: [] }),
    openShop: async () => undefined,
    pause: async () => undefined,
    say: () => undefined,
    ...parts,
  }
}

test.each([[[]], [[1_990]], [[2_000]]])('a failover has no duration if its events are at %j', async times => {
  const events = times.map(wallMs => ({ name: 'leads', attributes: { group: 'orders.0' }, wallMs }))
  expect(await failover.run(contextWith({ ask: async () => events }) as never)).toBe('n2 leads orders.0')
})

test('a step of checkouts does not end while they stall', async () => {
  const samples = [0, 7].map(checkoutsPerSecond => ({ paid: 20, checkoutsPerSecond }))
  const context: object = contextWith({ paid: 0, pause: async () => Object.assign(context, samples.shift()) })
  expect(await customers.run(context as never)).toBe('20 orders paid, 7 checkouts per second')
})

test('no reservation or decision is claimed if no transaction was seen in doubt', async () => {
  const context = contextWith({}) as never
  const [, , doubt, , decision] = coordinatorDies.steps
  expect(`${doubt?.expected}: ${await doubt?.run(context)}`).not.toMatch(/reserved|decided/)
  expect(await decision?.run(context)).toBe('none was seen in doubt')
})

test('a transaction does not count as decided while a group cannot report it', async () => {
  const leaders = ['n1', 'n1', 'n2']
  const context = contextWith({ followed: ['t1'], look: async () => overview(leaders.shift()) })
  expect(await coordinatorDies.steps[4]?.run(context as never)).toMatch(/^1 transaction decided within/)
  expect(leaders).toEqual([])
})
