import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { nodeNow } from './node-status.fixture.ts'
import { ClusterObserver } from './observe.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const never = new Promise<never>(() => undefined)
const launcherView = { cluster: 'shop', faultsAllowed: false, faults: [] } as unknown as ClusterView

/** `answers`: by URL; what is missing never answers. */
function observing(answers: Record<string, unknown>, launcher?: string) {
  const asked: string[] = []
  const observer = new ClusterObserver({
    nodes: [{ id: 'unknown', url: 'http://n1' }],
    launcher,
    get(url) {
      asked.push(url)
      return url in answers ? Promise.resolve(answers[url]) : never
    },
  })
  const look = async () => {
    const seen = observer.look()
    await vi.advanceTimersByTimeAsync(250)
    return seen
  }
  return { asked, look, observer }
}

const allAnswer = (): Record<string, NodeStatusReport | Promise<NodeStatusReport>> =>
  Object.fromEntries(['n1', 'n2', 'n3'].map(id => [`http://${id}/admin/now`, nodeNow(id)]))

test('one node is enough to find all, and then each look asks each node once', async () => {
  const { asked, look } = observing(allAnswer())
  expect(Object.keys((await look()).nodes)).toEqual(['n1', 'n2', 'n3'])
  asked.length = 0
  expect((await look()).verdict.headline).toBe('Healthy.')
  expect(asked).toEqual(['http://n1/admin/now', 'http://n2/admin/now', 'http://n3/admin/now'])
})

test('many watchers cost no more than one, and nobody costs nothing', async () => {
  const { asked, look, observer } = observing(allAnswer())
  await look()
  asked.length = 0
  const [one, ...others] = await Promise.all(Array.from({ length: 50 }, () => observer.look()))
  expect(new Set(others)).toEqual(new Set([one]))
  expect(asked).toHaveLength(3)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(asked).toHaveLength(3)
})

test('a node that hangs delays nobody, and is silent after three seconds', async () => {
  const answers = allAnswer()
  const { asked, look } = observing(answers)
  await look()
  delete answers['http://n2/admin/now']
  expect((await look()).nodes.n2?.state).toBe('ready')
  for (let at = 0; at < 12; at++) await look()
  expect((await look()).nodes).toMatchObject({ n1: { state: 'ready' }, n2: { state: 'silent' } })
  // Its only request is still open.
  expect(asked.filter(url => url.startsWith('http://n2'))).toHaveLength(2)
})

test('a slow node gets its three seconds also after nobody has looked for a while', async () => {
  const answers = allAnswer()
  const { look } = observing(answers)
  await look()
  await vi.advanceTimersByTimeAsync(60_000)
  const slow = nodeNow('n2')
  answers['http://n2/admin/now'] = new Promise<NodeStatusReport>(resolve =>
    setTimeout(() => resolve(slow), 2_500),
  )
  const seen = look()
  await vi.advanceTimersByTimeAsync(3_000)
  expect((await seen).nodes.n2?.state).toBe('ready')
})

test('nodes that the launcher has killed or paused are not asked', async () => {
  const nodes = ['n1', 'n2', 'n3'].map(id => {
    const state = { n1: 'paused', n2: 'killed' }[id] ?? 'ready'
    return { id, url: `http://${id}`, state, detail: '' }
  })
  const answers = { ...allAnswer(), 'http://base/api/cluster': { ...launcherView, nodes } }
  const { asked, look } = observing(answers, 'http://base')
  const { verdict } = await look()
  expect(verdict.reason).toBe(
    'n1 is paused and n2 was killed, so one of three nodes is available, but a quorum requires two.',
  )
  expect(asked).toEqual(['http://base/api/cluster', 'http://n3/admin/now'])
})

test('[ME13] the observer follows a node to its new address', async () => {
  const answers = allAnswer()
  const { asked, look } = observing(answers)
  await look()
  const now = nodeNow('n1')
  const nodes = now.nodes.map(node => (node.id === 'n3' ? { ...node, url: 'http://moved' } : node))
  answers['http://n1/admin/now'] = { ...now, nodes }
  answers['http://moved/admin/now'] = nodeNow('n3')
  await look()
  await look()
  expect(asked).toContain('http://moved/admin/now')
})
