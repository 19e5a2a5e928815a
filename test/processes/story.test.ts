/** The stories of transactions, as their page gets them from a real cluster. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { OrderOutcome } from '../../cli/src/workloads/order-something.ts'
import type { RequestTrace } from '../../dashboard/shared/request-trace/request-trace.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--faults')
})
afterAll(() => cluster.destroy())

async function order(body: object = {}): Promise<OrderOutcome> {
  const answer = await asOwner(`${cluster.dashboard}/api/order`, {
    method: 'POST',
    body: JSON.stringify(body),
  })
  return (await answer.json()) as OrderOutcome
}

/** Waits until all nodes have kept their parts. */
async function storyOf({ trace, atMs }: OrderOutcome): Promise<RequestTrace> {
  let story: RequestTrace | undefined
  await until('the story is complete', async () => {
    const answer = await asOwner(`${cluster.dashboard}/api/views/story?id=${trace}&near=${atMs}`)
    story = answer.ok ? ((await answer.json()) as RequestTrace) : undefined
    return story?.isComplete === true
  })
  return story as RequestTrace
}

test('a checkout tells who took part, and what it changed', async () => {
  const ordered = await order()
  const story = await storyOf(ordered)
  expect(story).toMatchObject({
    // The Data page finds the order by this ID.
    asked: `Checkout of order ${ordered.order}`,
    ending: 'committed',
    missing: [],
  })
  expect(new Set(story.phases.map(({ group }) => group))).toEqual(new Set(['orders.0', 'stock.0']))
  expect(story.changes).toContainEqual({
    ...{ group: 'orders.0', key: `orders/${ordered.order}`, field: 'paid' },
    ...{ before: false, after: true },
    row: { keyspace: 'orders', key: ordered.order },
  })
})

test('a checkout commits although the node that decides about it is killed', async () => {
  const { crash: { node = '' } = {} } = await storyOf(await order())
  const crash = {
    kind: 'crash',
    node,
    messageType: 'vote',
    when: 'committed',
    group: 'orders.0',
    restart: true,
  }
  const ordered = await order({ fault: crash })
  expect(ordered.outcome).toBe('paid')
  const story = await storyOf(ordered)
  expect(story.committedMs).toBeLessThan(story.tookMs)
  expect(story.changes.map(({ key }) => key.split('/')[0])).toContain('payment')
  expect(story.waited).toContain('without a leader of orders.0')
  expect(story.lines.map(({ text }) => text)).toContain(`${node} exited: killed by a fault.`)
})
