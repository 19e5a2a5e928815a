/** A failover on Viewstamped Replication. */
import { expect } from '@playwright/test'
import { test } from './cluster.ts'

test.use({
  flags: '--faults --config ../processes/vr.yaml',
})

test('the timeline shows the view change after a primary is killed', async ({ cluster, page }) => {
  await cluster.run('lead', 'orders.0', 'n2')
  await page.goto('/')
  await page.getByRole('button', { name: 'Node n2, ready' }).click()
  await page.getByRole('menuitem', { name: 'Kill' }).click()
  await expect(page.getByRole('heading', { name: 'One node is down.' })).toBeVisible()
  await page.getByRole('link', { name: 'Inspect failover' }).first().click()
  await expect(page.getByRole('heading', { name: /^n\d takes over .* from n2$/ })).toBeVisible()
  await expect(page.getByTitle(/n[13] starts a view change/).first()).toBeVisible()
  await expect(page.getByText(/prepareOp, prepareOk$/)).toBeVisible()
  await page.screenshot({ path: test.info().outputPath('timeline.png'), fullPage: true })
  expect(await cluster.run('groups')).toMatch(/^orders\.0 +\w+ +view \d+ /m)
  await page.goto('/groups/orders.0')
  await expect(page.getByTitle(/^Proposed by n[13] in view \d+$/).first()).toBeVisible()
})
