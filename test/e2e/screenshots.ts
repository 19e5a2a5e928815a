/** Retakes the images in docs/images from a real cluster. dashboard/README.md has the command. */
import { join } from 'node:path'
import { expect, type Page } from '@playwright/test'
import { test } from './cluster.ts'
import { test as withWallets } from './wallets.ts'

const images = join(import.meta.dirname, '..', '..', 'docs', 'images')

async function capture(page: Page, name: string): Promise<void> {
  await page.mouse.move(0, 0)
  await expect(page.getByText(/^Loading /)).toHaveCount(0)
  // Hides the temporary data folder in commands. A cluster in the default folder shows none.
  await page.screenshot({
    path: join(images, `${name}.png`),
    style: 'code > .inline-block { display: none }',
  })
}

test('a request trace, then a failover under load', async ({ cluster, page }) => {
  test.slow()
  await cluster.run('lead', 'orders.0', 'n1')
  await cluster.run('lead', 'stock.0', 'n2')
  await cluster.run('order', 'demo')
  await page.goto('/')
  await page.getByRole('button', { name: 'Place an order' }).click()
  // Opening a trace stops the timeline, which has to pass the request first.
  await page.waitForTimeout(3_000)
  await page.getByRole('link', { name: /^Paid/ }).click()
  await expect(page.getByRole('region', { name: 'Changes' })).toContainText('stock/')
  await capture(page, 'story')

  await page.goto('/?win=60000')
  await page.getByRole('button', { name: 'Start load' }).click()
  // The waits fill the timeline before and after the failover.
  await page.waitForTimeout(45_000)
  await cluster.run('fault', 'kill', 'n1')
  await page.waitForTimeout(15_000)
  await expect(page.getByRole('link', { name: 'Inspect failover' })).toBeVisible()
  await capture(page, 'live')
  await page.emulateMedia({ colorScheme: 'dark' })
  await capture(page, 'live-dark')
  await page.getByRole('button', { name: 'Stop load' }).click()
  await cluster.run('fault', 'reset')
})

test('three-phase commit in the lab', async ({ page }) => {
  await page.goto('/lab#commit@1/3pc/late/0.0.0.0.0.2.4.6')
  await expect(page.getByRole('button', { name: 'Next step' })).toBeEnabled()
  await expect(page.getByRole('banner')).toContainText('Healthy')
  await capture(page, 'lab')
})

withWallets('an actor on the Data page', async ({ page, site }) => {
  await page.goto(`${site.dashboard}/data?type=wallets&key=acme/ann`)
  for (const name of ['wallets 300', 'Next keys', 'Older entries'])
    await expect(page.getByRole('link', { name })).toBeVisible()
  await expect(page.getByRole('banner')).toContainText('Healthy')
  await capture(page, 'data')
})
