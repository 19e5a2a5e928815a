/** A read replica on the Live, Nodes and Incidents pages. */
import { expect } from '@playwright/test'
import { checkAppearance } from './appearance.ts'
import { test } from './cluster.ts'

// Distinct flags give this file its own cluster.
test.use({ flags: '--faults --nodes=3' })

test('the dashboard shows a read replica, and its failure', async ({ cluster, page }) => {
  test.slow()
  await cluster.run('join', '--read-replica')
  await page.goto('/nodes')
  await expect(page.getByText(/read replica, lag \d/)).toBeVisible()
  await checkAppearance(page, 'nodes')
  await page.goto('/')
  const node = page.getByRole('button', { name: /^Node n4, ready/ })
  await expect(node).toBeVisible()
  await checkAppearance(page, 'live')
  await node.click()
  await page.getByRole('menuitem', { name: 'Kill' }).click()
  await expect(page.getByRole('heading', { name: 'One node is down.' })).toBeVisible()
  await checkAppearance(page, 'live-down')
  await page.goto('/incidents')
  await expect(page.getByRole('main').getByText(/n4/).first()).toBeVisible()
  await checkAppearance(page, 'incidents')
})
