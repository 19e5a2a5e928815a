/** The node pages and the map of a cluster that has a launcher. */

import { expect } from '@playwright/test'
import { release } from '../../cluster/src/config/release.ts'
import { pages } from '../../dashboard/web/app/pages.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { checkAppearance } from './appearance.ts'
import { test } from './cluster.ts'

// A cluster of its own, because nodes are added.
test.use({ flags: '--faults --nodes 3', timezoneId: 'Asia/Kolkata' })
test.afterEach(({ cluster }) => cluster.run('fault', 'reset'))

test('Live explains a time range that no recording covers', async ({ page }) => {
  const from = Date.now() - 7 * 86_400_000
  await page.goto(`/?from=${from}&to=${from + 30_000}`)
  await expect(page.getByRole('status', { name: 'Data sources' })).toContainText(
    'no recording covers this time',
  )
  await expect(page.getByText('Loading cluster status')).toBeHidden()
})

test('in a low window, the link labels stay above the controls', async ({ page }) => {
  await page.setViewportSize({ width: 1280, height: 500 })
  await page.goto('/')
  await expect(async () => {
    const button = await page.getByRole('button', { name: 'Start load' }).boundingBox()
    const bottoms = await page
      .getByText('msg/s')
      .evaluateAll(labels => labels.map(label => label.getBoundingClientRect().bottom))
    expect(bottoms).toHaveLength(3)
    expect(Math.max(...bottoms)).toBeLessThanOrEqual(button?.y ?? 0)
  }).toPass()
})

test('pages warn of a dead node, and still list the requests that it served', async ({ page, cluster }) => {
  const response = await asOwner(`${cluster.nodes[0]?.url}/kv/kv/colour`, {
    method: 'PUT',
    body: '1',
    headers: { 'Content-Type': 'application/json' },
  })
  expect(response.ok).toBe(true)
  await expect.poll(() => cluster.run('traces')).toContain('colour')
  await cluster.run('fault', 'kill', 'n1')
  const notice = page.getByRole('status', { name: 'Data sources' })
  await page.goto('/nodes')
  // Only an application has a link to Workflows.
  for (const { path, title } of pages.filter(
    ({ path }) => !['/', '/lab', '/workflows', '/functions'].includes(path),
  )) {
    await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name: title }).click()
    await expect(page).toHaveURL(new RegExp(path))
    await expect(notice).toContainText('No current data from n1.')
    if (path === '/traces') await expect(page.getByRole('main')).toContainText('colour')
  }
  await cluster.run('fault', 'reset')
  await expect(notice).toBeHidden()
})

test('a node on the map leads to its page, which outlives the node', async ({ page }) => {
  test.slow()
  await page.goto('/')
  await page.getByRole('button', { name: 'Node n2, ready' }).click()
  await expect(page.getByRole('menuitem').last()).toHaveText('Kill')
  await page.getByRole('menuitem').first().click()
  const summary = page.getByRole('region', { name: 'Process' })
  const replicas = page.getByRole('table', { name: 'Replicas' })
  const cpu = page.getByRole('figure', { name: 'CPU' })
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Node n2')
  await expect(summary).toContainText(`Version${release}`)
  await expect(summary).toContainText(/Uptime\d.*CPU\d.*Memory\d.*Stored data\d.*Free disk space\d/)
  await expect(replicas).toContainText('0 slots')
  await expect(page.getByRole('table', { name: 'Links' }).getByText('connected')).toHaveCount(2)
  await expect(cpu.locator('svg')).toContainText(/^0%.*%.*\d\d:\d\d/)
  await expect(page.getByText(/Time zone: Asia\/(Kolkata|Calcutta)/)).toBeVisible()
  await expect(page.getByRole('main').getByRole('heading').last()).toHaveText('Fault injection')

  await page.getByRole('button', { name: 'Kill', exact: true }).click()
  await expect(summary).toContainText('Showing its last values')
  await page.reload()
  await expect(replicas).toContainText('unknown')
  await expect(replicas).not.toContainText('0 slots')
  await expect(page.getByRole('region', { name: 'Recent log lines' })).toContainText('listening')
  await expect(cpu.locator('path')).not.toHaveCount(0)
  const lines = await cpu.locator('path').count()
  await page.getByRole('button', { name: 'Restart', exact: true }).click()
  await expect.poll(() => cpu.locator('path').count()).toBeGreaterThan(lines)
  await checkAppearance(page, 'node')

  await page.getByRole('link', { name: 'Nodes', exact: true }).click()
  await expect(page.getByRole('table', { name: 'Nodes' }).getByText(release)).toHaveCount(3)
  await page.goto('/nodes/n9')
  await expect(page.getByRole('alert')).toHaveText('n9 is not a member of this cluster.')
  await expect(page.getByRole('table', { name: 'Nodes' })).toBeVisible()
  await checkAppearance(page, 'list')
})

test('the map stays readable from 4 to 7 nodes, and labels groups and shards', async ({ page, cluster }) => {
  test.slow()
  await page.goto('/')
  const placement = page.getByRole('table', { name: 'Replica placement' })
  const nodes = page.getByRole('button', { name: /^Node n\d, ready/ })
  for (const count of [4, 5, 6, 7]) {
    await cluster.run('join')
    await expect(nodes).toHaveCount(count)
    await expect(placement.getByRole('row', { name: /^kv\.0/ })).toContainText(/shards? kv\.0/)
    await expect(nodes.filter({ hasText: 'leader' })).not.toHaveCount(0)
    const covered = await page
      .getByRole('button', { name: /^(Node|Link between) n\d/ })
      .evaluateAll(controls =>
        controls
          .filter(control => {
            const { x, y, width, height } = control.getBoundingClientRect()
            return !control.contains(control.ownerDocument.elementFromPoint(x + width / 2, y + height / 2))
          })
          .map(control => control.ariaLabel),
      )
    expect(covered).toEqual([])
    if (count === 4) await checkAppearance(page, 'map4')
  }
  await cluster.run('fault', 'kill', 'n3')
  await expect(nodes).toHaveCount(6)
  await checkAppearance(page, 'map7')
})
