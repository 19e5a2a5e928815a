/** The past as pages show it: from far, and from close. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { PastView } from '../../dashboard/server/history/past.view.ts'
import type { TimeSliceView } from '../../dashboard/server/history/time-slice.view.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--faults')
})
afterAll(() => cluster.destroy())

async function view<Value>(path: string): Promise<Value> {
  const answer = await asOwner(`${cluster.dashboard}/api/views/${path}`)
  expect(answer.status).toBe(200)
  return (await answer.json()) as Value
}

test('a killed leader ends its leads, is down until it is back, and its successor asked for votes', async () => {
  const killed = await cluster.leaderOf('orders.0')
  await cluster.fault({ kind: 'kill', node: killed })
  let past = await view<PastView>('past')
  const ended = () =>
    Object.values(past.leads).find(
      ({ group, node, end }) => group === 'orders.0' && node === killed && end === 'died',
    )
  // Another node may also have been the leader before the killed one.
  const next = () =>
    Object.values(past.leads).find(
      lead => lead.group === 'orders.0' && lead.node !== killed && lead.fromMs > (ended()?.fromMs ?? 0),
    )
  await until('another node leads', async () => {
    past = await view('past')
    return ended() !== undefined && next() !== undefined
  })
  expect(Object.values(past.faults)).toMatchObject([{ text: `kill ${killed}` }])
  expect(Object.values(past.downs).find(({ kind }) => kind === 'killed')).toMatchObject({ node: killed })
  const [from, to] = [ended()?.toMs ?? 0, next()?.fromMs ?? 0]
  expect(to).toBeGreaterThan(from)

  const votesAsked = async () => {
    const path = `closeup?from=${from}&to=${to}&kinds=elections&groups=orders.0`
    const { messages } = await view<TimeSliceView>(path)
    return messages.filter(
      ({ type, from: sender }) => type === 'preVote' && sender.startsWith(`${next()?.node}/`),
    )
  }
  // A message counts as lost once its link has closed.
  let votes = await votesAsked()
  await until('the vote of the dead node is lost', async () => {
    votes = await votesAsked()
    return votes.some(({ to: asked, lost }) => asked.startsWith(`${killed}/`) && lost !== undefined)
  })
  const answered = votes.find(({ arrivedMs }) => arrivedMs !== undefined)
  expect(answered?.arrivedMs).toBeGreaterThanOrEqual(answered?.sentMs ?? Number.POSITIVE_INFINITY)

  await cluster.mend()
  await cluster.allReady()
  await until('it is no longer down', async () => {
    past = await view('past')
    return Object.values(past.downs).every(({ toMs }) => toMs !== undefined)
  })
  expect(Object.values(past.faults).every(({ toMs }) => toMs !== undefined)).toBe(true)
})
