import { expect, test } from 'vitest'
import type { Cluster } from './cluster.ts'
import { targetsPath, targetsRoute } from './scrape-targets.ts'

const node = (id: string, leaves?: true) => ({ id, url: `https://${id}:8001/_synod`, leaves })
const founders = ['n1', 'n2', 'n3'].map(id => node(id))

function discover(answers: Record<string, object>) {
  const ask = async (url: string) => {
    const answer = answers[new URL(url).hostname]
    return answer === undefined ? { problem: 'no response' } : { answer }
  }
  const cluster = { view: async () => ({ nodes: founders }), ask }
  return targetsRoute(cluster as unknown as Cluster).request(targetsPath)
}

test('the targets are the members that the best connected node knows, without drained ones', async () => {
  const response = await discover({
    n1: { ready: true, links: { n2: { silentForMs: 9 } }, nodes: founders, groups: [] },
    n2: {
      cluster: 'shop',
      ready: true,
      links: { n4: {} },
      nodes: [node('n1', true), node('n2'), node('n3', true), node('n4')],
      groups: [{ members: ['n1', 'n2', 'n4'] }],
    },
  })
  expect(await response.json()).toEqual(
    ['n1', 'n2', 'n4'].map(id => ({
      targets: [`${id}:8001`],
      labels: { cluster: 'shop', node: id, __scheme__: 'https', __metrics_path__: '/_synod/metrics' },
    })),
  )
})

test('without a ready node, discovery fails, so that Prometheus keeps its targets', async () => {
  const response = await discover({ n1: { ready: false, links: {}, nodes: founders, groups: [] } })
  expect(response.status).toBe(503)
})
