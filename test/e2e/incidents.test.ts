/** Faults that happen while no page is open, and what the dashboard reports afterwards. The tests build on each other. */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, type Page } from '@playwright/test'
import type { ClusterView } from '../../cluster/src/launcher/http.ts'
import type { IncidentsView } from '../../dashboard/server/incidents/incidents.view.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type Cluster, test } from './cluster.ts'

// Distinct flags give this file its own cluster.
test.use({ flags: '--nodes 3 --faults' })
test.describe.configure({ mode: 'serial' })

const get = async <Value>({ dashboard }: Cluster, path: string) =>
  (await (await asOwner(`${dashboard}/api/${path}`)).json()) as Value
const latest = async (cluster: Cluster) => (await get<IncidentsView>(cluster, 'views/incidents')).selected
const fact = (page: Page, name: string) => page.locator(`dt:text-is("${name}") + dd`)

async function put({ nodes }: Cluster, key: string): Promise<number> {
  const response = await asOwner(`${nodes[0]?.url}/kv/kv/${key}`, {
    method: 'PUT',
    body: '1',
    headers: { 'Content-Type': 'application/json' },
  })
  await response.text()
  return response.status
}

async function restart(cluster: Cluster): Promise<void> {
  await cluster.run('start', '--detach', '--faults')
  await expect(async () => {
    expect(await (await asOwner(cluster.dashboard)).text()).toContain('/assets/')
    expect((await get<IncidentsView>(cluster, 'views/incidents')).warning).toBeUndefined()
  }).toPass()
}

/** Checks for horizontal overflow, and leaves screenshots in the test's output folder. */
async function checkLayout(page: Page, name: string): Promise<void> {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 })
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: test.info().outputPath(`${name}-${width}-${colorScheme}.png`) })
    }
    for (const element of ['html', 'main'])
      expect(await page.locator(element).evaluate(node => node.scrollWidth), name).toBeLessThanOrEqual(width)
  }
}

test('completed requests can be paged', async ({ page, cluster }) => {
  for (let index = 0; index < 130; index++) expect(await put(cluster, `key${index}x`)).toBe(200)
  await page.goto('/traces?sort=newest')
  const rows = page.getByRole('table', { name: 'Requests' }).getByText(/key\d+x/)
  const keys = (first: number, length: number) =>
    Array.from({ length }, (_, index) => new RegExp(`key${first - index}x`))
  const older = page.getByRole('button', { name: 'Older' })
  await expect(rows).toHaveText(keys(129, 60))
  await checkLayout(page, 'requests')
  await older.click()
  await expect(rows).toHaveText(keys(69, 60))
  await page.getByRole('table', { name: 'Requests' }).locator('tbody').getByRole('button').first().click()
  await expect(page).toHaveURL(/\/traces\/.*at=/)
  await page.goBack()
  await expect(rows).toHaveText(keys(69, 60))
  await expect(page.getByRole('navigation', { name: 'Pagination' })).toContainText('Page 2')
  await put(cluster, 'key130x')
  await older.click()
  await expect(rows).toHaveText(keys(9, 10))
  await expect(older).toBeDisabled()
  await page.getByRole('button', { name: 'Newer' }).click()
  await expect(rows).toHaveText(keys(69, 60))
  await page.getByRole('button', { name: 'Newest', exact: true }).click()
  await expect(rows).toHaveText(keys(130, 60))
})

test('SIGSTOP of a majority is reported with its cause, failures and traces', async ({ page, cluster }) => {
  const suspended = cluster.nodes.slice(1)
  for (const { pid } of suspended) process.kill(Number(pid), 'SIGSTOP')
  try {
    for (const status of await Promise.all(['a', 'b', 'c'].map(key => put(cluster, key))))
      expect(status).toBeGreaterThan(500)
    await expect.poll(() => latest(cluster)).toMatchObject({ isOutage: true, isOngoing: true })
  } finally {
    for (const { pid } of suspended) process.kill(Number(pid), 'SIGCONT')
  }
  await expect.poll(async () => (await latest(cluster))?.traces?.length).toBe(3)

  await page.goto('/')
  await page.getByRole('link', { name: /Total outage/ }).click()
  await expect(fact(page, 'Start')).toHaveText(/\d{4}, \d\d:\d\d:\d\d \w+/)
  await expect(fact(page, 'End')).toHaveText(/after [\d.]+ s/)
  for (const { id } of suspended) await expect(fact(page, 'Cause')).toContainText(`${id} stalled for`)
  await expect(fact(page, 'Affected groups')).toHaveText(/kv\.0.*unavailable for/)
  await expect(page.getByText('At least 3 requests failed', { exact: true })).toBeVisible()
  await checkLayout(page, 'incident')
  await page.getByRole('link', { name: 'Open timeline' }).click()
  await expect(page).toHaveURL(/\/score\?from=\d+&to=\d+/)
  await expect(page.getByText(/^Showing \d/)).toBeVisible()
  await page.goBack()
  await page.getByRole('link', { name: 'Open failed requests' }).click()
  await expect(page.getByText('3 requests', { exact: true })).toBeVisible()
  await page.goBack()
  await fact(page, 'Example traces').getByRole('link').first().click()
  await expect(
    page.getByRole('region', { name: 'Trace', exact: true }).getByRole('listitem').first(),
  ).toBeVisible()
  await checkLayout(page, 'traces')
})

test('events can be filtered and expanded, and an injected partition is named as the cause', async ({
  page,
  cluster,
}) => {
  for (let round = 0; round < 3; round++) {
    await cluster.run('fault', 'partition', 'n1,n2|n3')
    await cluster.run('fault', 'reset')
  }
  await page.goto('/incidents')
  await expect(fact(page, 'Cause')).toContainText('Injected fault: partition')
  await page.goto('/')
  const history = page.getByRole('region', { name: 'Event history' })
  await expect(history.getByText(/n1 is ready/)).toHaveCount(1)
  await history.getByRole('combobox', { name: /Event type/ }).selectOption('Failures')
  await expect(history.getByText(/n2 stalled/).first()).toBeAttached()
  await expect(history.getByText(/n1 is ready/)).toHaveCount(0)
  await history.getByLabel('Filter events').fill('N3 reach')
  await expect(history.getByRole('listitem')).toHaveCount(1)
  await history.getByText('3 events').click()
  await expect(history.getByRole('group').getByText(/cannot reach each other/)).toHaveCount(3)
  await expect(history.getByRole('link', { name: /Total outage/ })).toBeVisible()
  await checkLayout(page, 'events')
})

test('kill -9 of every process is reported, also after the recordings are gone', async ({
  page,
  cluster,
}) => {
  test.slow()
  const { launcherPid, dashboard, nodes } = await get<ClusterView>(cluster, 'cluster')
  const pids = [dashboard?.pid, ...nodes.map(({ pid }) => pid), launcherPid].filter(
    pid => typeof pid === 'number',
  )
  // Suspended first, so that no process records the end of another.
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal)
  await restart(cluster)
  await expect.poll(async () => JSON.stringify(await latest(cluster))).toContain('exited unexpectedly')
  await expect.poll(() => latest(cluster)).toMatchObject({ isOutage: true, isOngoing: false })
  const crash = await latest(cluster)

  await cluster.run('stop')
  const recordings = globSync(join(cluster.data, '**/*.rec'))
  expect(recordings).not.toEqual([])
  for (const file of recordings) rmSync(file)
  await restart(cluster)
  await page.goto(`/incidents?incident=${crash?.fromMs}`)
  for (const { id } of nodes) await expect(fact(page, 'Cause')).toContainText(`${id} exited unexpectedly`)
  await checkLayout(page, 'crash')
  await page
    .getByRole('link', { name: /Total outage/ })
    .last()
    .click()
  await fact(page, 'Example traces').getByRole('link').first().click()
  await expect(page.getByText(/The recording has expired/)).toBeVisible()
})
