/** The figures of an incident, compared with what a client observed in the same run. */
import { expect, type Page } from '@playwright/test'
import { mapValues, type Overview } from '../../cli/src/overview/index.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import type { PastView } from '../../dashboard/server/history/past.view.ts'
import type { IncidentsView } from '../../dashboard/server/incidents/incidents.view.ts'
import { actor, connect } from '../../library/src/index.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type Cluster, test } from './cluster.ts'

// Faults in quick succession would be one incident.
test.use({ reuseCluster: false })
test.beforeEach(() => test.slow())

const fact = (page: Page, name: string) => page.locator(`dt:text-is("${name}") + dd`)
const view = async <Value>({ dashboard }: Cluster, name: string) =>
  (await (await asOwner(`${dashboard}/api/views/${name}`)).json()) as Value
const latest = async (cluster: Cluster) => (await view<IncidentsView>(cluster, 'incidents')).selected
const urlOf = ({ nodes }: Cluster, node: string) => nodes.find(({ id }) => id === node)?.url
const secondsIn = (text: string | null) => Number(/([\d.]+) s\b/.exec(text ?? '')?.[1])

/** An application's nodes have separate ports for Synod and for its own server. */
async function statusUrls(cluster: Cluster): Promise<Record<string, string>> {
  return mapValues((await view<Overview>(cluster, 'overview')).nodes, ({ url }) => `${url}/admin/now`)
}

/** The first leader of a group may still hand over to the preferred member, unless an operator has chosen the leader. */
async function stableLeader(cluster: Cluster, group: string): Promise<string> {
  const first = await cluster.leader(group)
  const next = String(cluster.nodes.find(({ id }) => id !== first)?.id)
  await cluster.run('lead', group, next)
  return next
}

async function timedWrite(url: string): Promise<{ readonly isOk: boolean; readonly seconds: number }> {
  const sentMs = performance.now()
  const isOk = await asOwner(url, { method: 'PUT', body: '1' }).then(
    response => response.text().then(() => response.ok),
    () => false,
  )
  return { isOk, seconds: (performance.now() - sentMs) / 1_000 }
}

async function takeScreenshots(page: Page, name: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: test.info().outputPath(`${name}-${colorScheme}.png`) })
  }
}

const deployments = [
  { name: 'the shop', app: undefined, path: 'kv/kv/', group: 'kv.0' },
  { name: 'an application', app: 'impact-server.ts', path: '', group: 'app.0' },
]

for (const { name, app, path, group } of deployments) {
  test.describe(name, () => {
    test.use({ app, nodes: 3 })

    test('the incident of a partitioned leader has the wait that a client observed', async ({
      page,
      cluster,
    }) => {
      const leader = await stableLeader(cluster, group)
      await cluster.isolate(leader)
      // One write waits for the failover, and the one on the old leader waits until it fails.
      const follower = cluster.nodes.find(({ id }) => id !== leader)?.url
      const writes = await Promise.all(
        [follower, urlOf(cluster, leader)].map(url => timedWrite(`${url}/${path}key`)),
      )
      const healingMs = Date.now()
      await cluster.heal()
      const healedMs = Date.now()

      const observed = Math.max(...writes.map(({ seconds }) => seconds))
      await page.goto('/incidents')
      // The client also measures its connection.
      const shareOf = (text: string | null) => secondsIn(text) / observed
      await expect.poll(() => fact(page, 'Longest wait').textContent().then(shareOf)).toBeGreaterThan(0.7)
      await expect(fact(page, 'End')).toContainText('after')
      expect(shareOf(await fact(page, 'Longest wait').textContent())).toBeLessThan(1.01)
      const title = await page
        .getByRole('region', { name: 'Incident report' })
        .getByRole('heading')
        .textContent()
      expect(shareOf(title), `${title}, and a client waited ${observed} s`).toBeGreaterThan(0.7)
      const failures = writes.filter(({ isOk }) => !isOk).length
      await expect(fact(page, 'Failed requests')).toContainText(new RegExp(`\\b${failures} requests? failed`))
      await expect(fact(page, 'Events')).toContainText('can reach each other again')
      const { toMs = 0 } = (await latest(cluster)) ?? {}
      expect(toMs).toBeGreaterThanOrEqual(healingMs)
      // Samples are a second apart.
      expect(toMs).toBeLessThanOrEqual(healedMs + 1_000)
      await expect(fact(page, 'Example traces').getByRole('link').first()).toBeVisible()
      await takeScreenshots(page, 'partition')
    })

    test('Live and the incident both count the requests that a killed leader had in flight', async ({
      page,
      cluster,
    }) => {
      const leader = await stableLeader(cluster, group)
      const url = `${urlOf(cluster, leader)}/${path}`
      expect(await timedWrite(`${url}answered`)).toMatchObject({ isOk: true })
      const statuses = await statusUrls(cluster)
      await page.goto('/')
      await cluster.run('fault', 'drop', '--type', 'accept', '--from', leader)
      const writes = []
      for (const key of ['a', 'b', 'c']) {
        writes.push(timedWrite(url + key))
        // The node has started the write when it responds to a later request.
        await asOwner(String(statuses[leader])).then(response => response.text())
      }
      await cluster.kill(leader)
      const failures = (await Promise.all(writes)).filter(({ isOk }) => !isOk).length
      expect(failures).toBe(3)

      const failover = page.getByRole('article', { name: `${leader} failed.` })
      // An application's calls may share a commit, or wait for one, and then leave no record of their own.
      const count = new RegExp(
        `\\b${app === undefined ? failures : `[1-${failures}]`} requests? (was|were) interrupted`,
      )
      await expect(failover).toContainText(count)
      const [onLive = ''] = count.exec(String(await failover.textContent())) ?? []
      await takeScreenshots(page, 'live')
      await failover.getByRole('link', { name: 'Open incident' }).click()
      await expect(fact(page, 'Failed requests')).toContainText(onLive)
      await expect(fact(page, 'Failed requests')).toContainText('in flight on a node that crashed')
      await takeScreenshots(page, 'kill')
      if (app === undefined) return

      // These would otherwise count as slow or failed requests.
      await cluster.heal()
      const roles: Record<string, unknown> = {}
      await expect(async () => {
        await timedWrite(`${url}job`)
        for (const status of Object.values(statuses)) {
          const { second } = (await (await asOwner(status)).json()) as {
            second: { requests?: object }
          }
          for (const [call, { role }] of Object.entries(second.requests ?? {})) roles[call] = role
        }
        expect(roles).toMatchObject({
          'mails start': undefined,
          'mails result': 'openEnded',
          'mails.run': 'background',
        })
      }).toPass()
    })
  })
}

test.describe('a client', () => {
  test.use({ app: 'impact-server.ts', nodes: 3 })

  const Counter = actor({
    type: 'counters',
    state: () => ({ count: 0 }),
    on: { add: state => ++state.count },
  })

  test('the incident has the whole wait of a call, although no node has seen it', async ({
    page,
    cluster,
  }) => {
    const { nodes = [], adminToken: token = '' } = readRunning(cluster.data) ?? {}
    const urls = nodes.filter(({ id }) => id === 'n1').map(({ url }) => url)
    const client = await connect({ urls, token, actors: [Counter], deadlineMs: 120_000 })
    try {
      await client.get(Counter, 'key').add()
      await cluster.kill('n1')
      const sentMs = performance.now()
      const call = client.get(Counter, 'key').add()
      const seconds = call.then(() => (performance.now() - sentMs) / 1_000)
      // An incident shows no shorter wait.
      await expect.poll(() => performance.now() - sentMs).toBeGreaterThan(1_000)
      await cluster.restart('n1')
      const observed = await seconds
      await page.goto('/incidents')
      const share = async () => secondsIn(await fact(page, 'Longest wait').textContent()) / observed
      await expect.poll(share).toBeGreaterThan(0.9)
      expect(await share()).toBeLessThan(1.02)
    } finally {
      await client.close()
    }
  })

  test('the incident counts the calls that have failed, and not their attempts', async ({
    page,
    cluster,
  }) => {
    const { nodes = [], adminToken: token = '' } = readRunning(cluster.data) ?? {}
    const client = await connect({
      urls: nodes.map(({ url }) => url),
      token,
      actors: [Counter],
      deadlineMs: 10_000,
    })
    try {
      await client.get(Counter, 'key').add()
      await cluster.partition(['n1'], ['n2'], ['n3'])
      const keys = ['a', 'b', 'c', 'd', 'e']
      const calls = await Promise.allSettled(keys.map(key => client.get(Counter, key).add()))
      expect(calls.map(({ status }) => status)).toEqual(keys.map(() => 'rejected'))
      await cluster.heal()
      await page.goto('/incidents')
      await expect(fact(page, 'End')).toContainText('after')
      await expect(fact(page, 'Failed requests')).toContainText(/\b5 requests failed/)
    } finally {
      await client.close()
    }
  })
})

test('a paused node is not drawn as a leader, and a failed trace has the status of its time', async ({
  page,
  cluster,
}) => {
  const leader = await stableLeader(cluster, 'kv.0')
  const [other = '', entry = ''] = cluster.nodes.map(({ id }) => id).filter(id => id !== leader)
  await page.goto('/?win=60000')
  // No node can take over.
  for (const node of [leader, other]) await cluster.pause(node)
  expect(await timedWrite(`${urlOf(cluster, entry)}/kv/kv/key`)).toMatchObject({ isOk: false })
  await expect(page.locator(`[data-lane="${leader}"]`)).toHaveText('paused')
  const { leads } = await view<PastView>(cluster, 'past')
  expect(Object.values(leads).filter(({ node, toMs }) => node === leader && toMs === undefined)).toEqual([])
  await takeScreenshots(page, 'paused')
  await cluster.heal()
  await expect.poll(async () => (await view<Overview>(cluster, 'overview')).verdict.headline).toBe('Healthy.')

  await page.goto('/incidents')
  await page.getByRole('link', { name: 'Open failed requests' }).click()
  await page.getByRole('row').filter({ hasText: 'put kv/key' }).click()
  await expect(page.getByRole('banner')).toContainText(/At [\d:]+ The cluster is unavailable/)
  await takeScreenshots(page, 'trace')
})
