/**
 * The metrics of real nodes: as `promtool` wants them, as docs/reference/metrics.md describes them, and as the shipped alerts and
 * board ask for them in a real Prometheus.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { actor, connect as connectApp, feed, query, queue, saga, serve } from '../../library/src/index.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { ensureServer } from '../server-package.ts'
import { RealCluster, root, until } from './cluster.fixture.ts'
import { Prometheus, promtool } from './prometheus.fixture.ts'

let cluster: RealCluster
let ofNode = ''
let ofApplication = ''
/** With those of the dashboard, and those that only applications have. */
let text = ''
let prometheus: Prometheus | undefined
beforeAll(async () => {
  ofApplication = await applicationMetrics()
  cluster = await RealCluster.startWithDashboard()
  const url = cluster.url(0)
  await asOwner(`${url}/kv/kv/a`, { method: 'PUT', body: '1' })
  const client = connectAsOwner([url])
  await client.put('kv', 'b', 2)
  client.close()
  expect(await cluster.cli('token', 'create', 'web', '--read', 'kv', '--expires', '90d')).toMatchObject({
    code: 0,
  })
  // The node must lead a group and have heard from its peers.
  await until('each metric has a sample', async () => {
    ofNode = await textOf(`${url}/metrics`)
    text = ofNode + ofApplication + (await textOf(`${cluster.dashboard}/metrics`))
    const names = Array.from(text.matchAll(/^# TYPE (\w+)/gm), ([, name]) => name)
    expect(names.filter(name => sampleOf(name) === undefined)).toEqual([])
    return true
  })
})
afterAll(async () => {
  await prometheus?.stop()
  await cluster?.destroy()
})

const textOf = async (url: string) => (await asOwner(url)).text()

const Reminder = actor({
  type: 'reminders',
  state: () => ({ isSent: false }),
  index: { isSent: reminder => reminder.isSent },
  timers: { send: () => undefined },
  on: { start: (_reminder, _args, { timer }) => timer('send', { cron: '* * * * * *' }) },
})

/** Some metrics have a sample for each actor type of the member. */
const Guest = actor({
  type: 'guests',
  state: () => ({}),
  on: { greet: (_guest, _args, { send }): void => send(Absent, 'a').greet() },
})
/** No process registers it, so its messages wait. */
const Absent = actor({ type: 'absentees', state: () => ({}), on: { greet: () => undefined } })

const Mail = saga({
  type: 'mails',
  steps: { send: { queue: queue({ name: 'mail', concurrency: 1 }), call: () => 'sent' } },
})

async function applicationMetrics() {
  const orders = await startOrders(1, { actors: [Guest] })
  try {
    await orders.app.get(Guest, 'a').greet()
    await orders.park('7')
    // With a refund that succeeds, the next order fails instead of parking.
    orders.service.error = ''
    await orders.park('8')
    const { url, token } = orders
    const scrape = async () =>
      (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text()
    const runs = [feed({ name: 'guests', of: Guest, run: () => undefined })]
    const feeder = await connectApp({ urls: [url], token, actors: [Guest], runs, deadlineMs: 60_000 })
    await until('the feed is recorded', async () => (await scrape()).includes('feed_lag_seconds{')).finally(
      feeder.close,
    )
    // The member lacks this type, so a query scans, and the schedule misses runs until the next call.
    const client = await connectApp({
      urls: [url],
      token,
      actors: [Reminder],
      runs: [Mail],
      worker: false,
      deadlineMs: 60_000,
    })
    try {
      for (const key of 'ab') await client.transaction(tx => tx.run(Mail, key))
      await client.schedules.set(Mail, { cron: '@yearly' })
      await client.get(Reminder, 'a').start()
      const missedAt = Date.now() + 4_000
      await client.find(Reminder, 'isSent', false)
      await until('several runs are due', () => Date.now() > missedAt)
      await client.get(Reminder, 'a').start()
      await until('the member counts them', async () => (await scrape()).includes('runs_dropped_total{'))
      await until('the runs lack a worker', async () => (await scrape()).includes('unserved_work{'))
    } finally {
      await client.close()
    }
    // A step that fails at once would be refused.
    let result = '{ "isSent": true }'
    const Unreadable = actor({
      ...Reminder.definition,
      migrations: { 2: { from: [], to: ['isSent'], run: () => JSON.parse(result) } },
    })
    await orders.app.list(Unreadable, '')
    result = ''
    expect((await orders.app.list(Unreadable, '', { allowIncomplete: true })).unreadable).toHaveLength(1)
    const api = { user: query({ run: (_, { user }) => user }) }
    const live = serve(orders.app, { api, authenticate: () => ({ user: 'guest' }) })
    const page = live.client()
    await page.user.read()
    live.disconnect('guest')
    page.$close()
    return (await scrape()).match(/^(# \w+ )?synod_(sagas|app_|live_|function_).*\n/gm)?.join('') ?? ''
  } finally {
    await orders.stop()
  }
}

test('promtool has no complaint about the metrics of a node', async () => {
  expect(await promtool(['check', 'metrics'], ofNode + ofApplication)).toEqual({ status: 0, output: '' })
})

test('docs/reference/metrics.md lists the metrics of nodes and dashboards, their labels and their meaning', () => {
  const page = readFileSync(join(root, 'docs/reference/metrics.md'), 'utf8')
  const described = [...page.matchAll(/^\| `(\w+)(?:\{([\w,]+)\})?` *\| (.*?) *\|/gm)]
  // Nodes and the dashboard have some metrics in common.
  const helps = new Map([...text.matchAll(/^# HELP (\w+) (.*)$/gm)].map(([, name, help]) => [name, help]))
  expect(described.map(([, name, labels, meaning]) => [name, labels, meaning]).sort()).toEqual(
    [...helps].map(([name, help]) => [name, labelsOf(name), help]).sort(),
  )
})

interface Board {
  readonly panels: readonly {
    readonly title: string
    readonly targets: readonly { readonly expr: string }[]
  }[]
}

test('a real Prometheus finds data for each query of the board, and can judge each alert', async () => {
  const asked = new Prometheus(await ensureServer('prometheus'), cluster, cluster.port + 5)
  prometheus = asked
  await until('all nodes are asked', async () => (await asked.series('up{job="synod"} == 1')) === 3)
  await until(
    'the dashboard is scraped',
    async () => (await asked.series('synod_consistency_check_failed')) > 0,
  )
  const file = join(root, 'deploy', 'grafana', 'cluster.json')
  const { panels } = JSON.parse(readFileSync(file, 'utf8')) as Board
  for (const { title, targets } of panels) {
    for (const { expr } of targets) {
      // Without the filters, because all may be well.
      const queryFor = (name: string): string =>
        expr
          .replaceAll('$__rate_interval', '1m')
          .replaceAll(' > 0', '')
          .replaceAll('$job', 'synod')
          .replaceAll('$namespace', '')
          .replaceAll('$instance', '.*')
          .replaceAll('$cluster', name)
      const query = queryFor(/cluster_name="(.+?)"/.exec(ofNode)?.[1] ?? '')
      // This Prometheus scrapes no application.
      const applicationMetric = /synod_app_\w+/.exec(expr)?.[0]
      if (applicationMetric !== undefined) expect(sampleOf(applicationMetric)).toBeDefined()
      else await until(`"${title}" shows ${query}`, async () => (await asked.series(query)) > 0)
      expect(await asked.series(queryFor('another')), title).toBe(0)
    }
  }
  const { groups } = (await asked.get('rules')) as { groups: { rules: { name: string; health: string }[] }[] }
  const rules = groups.flatMap(group => group.rules)
  expect(rules.length).toBeGreaterThan(0)
  expect(rules.filter(({ health }) => health === 'err')).toEqual([])
})

test('Prometheus finds a node that joins, forgets the one that it replaces, and sees all leaders', async () => {
  prometheus ??= new Prometheus(await ensureServer('prometheus'), cluster, cluster.port + 5)
  const asked = prometheus
  await until('n3 is scraped', async () => (await asked.series('up{node="n3"} == 1')) === 1)
  expect(await cluster.cli('replace', 'n3')).toMatchObject({ code: 0 })
  await until('n4 is scraped', async () => (await asked.series('up{node="n4"} == 1')) === 1)
  await until('n3 is forgotten', async () => (await asked.series('up{node="n3"}')) === 0)
  const alerts = 'ALERTS{alertname=~"NodeDown|GroupWithoutLeader"}'
  await until('no alert is pending', async () => (await asked.series(alerts)) === 0)
})

/** The beginning of a metric's first sample, or of a histogram's first count. */
function sampleOf(metric = ''): string | undefined {
  return new RegExp(`^${metric}(_count)?(\\{.*\\})? `, 'm').exec(text)?.[0]
}

function labelsOf(metric = ''): string | undefined {
  const names = [...(sampleOf(metric) ?? '').matchAll(/(\w+)="/g)].map(([, name]) => name)
  return names.length === 0 ? undefined : names.sort().join(',')
}
