/** Every page on a phone. Wide tables and diagrams scroll in their own container. */
import { expect, type Page } from '@playwright/test'
import { pages } from '../../dashboard/web/app/pages.ts'
import { test } from './cluster.ts'

const width = 390
const details = [
  '/nodes/n1',
  '/groups/lesson.0',
  '/groups/orders.0/1',
  '/nodes/n1?tab=actors&actor=n1/acceptor/orders.0',
  '/faults/leader-dies',
  '/lab#isolation@1',
  '/lab#commit@1/time',
  '/lab#commit@1/3pc/late/0.0.0',
]

/** For the failure message: the outermost elements that cross the right edge. */
const outsideElements = `[...document.querySelectorAll('main *')]
  .filter(one => one.getBoundingClientRect().right > ${width} && one.parentElement.getBoundingClientRect().right <= ${width})
  .slice(0, 4).map(one => one.outerHTML.slice(0, 200)).join(', ')`

test.use({ viewport: { width, height: 844 } })

async function expectNoOverflow(page: Page): Promise<void> {
  await page.waitForLoadState('networkidle')
  await expect(page.getByRole('main').getByRole('heading').first()).toBeAttached()
  await expect(page.getByRole('main').getByText(/^Loading/)).toHaveCount(0)
  const outside = await page.evaluate(outsideElements)
  // `main` scrolls separately, so its overflow does not widen the document.
  for (const element of ['html', 'main']) {
    const actual = await page.evaluate(`document.querySelector('${element}').scrollWidth`)
    expect.soft(actual, `${element} of ${page.url()}: ${outside}`).toBeLessThanOrEqual(width)
  }
}

test(`no page overflows at ${width} px`, async ({ page }) => {
  test.slow()
  await page.goto('/')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).click()
  await page.waitForURL('**/traces/*')
  const request = page.url()
  const range = `/score?from=${Date.now() - 20_000}&to=${Date.now()}`
  for (const path of [request, '/traces?sort=newest', range, ...pages.map(({ path }) => path), ...details]) {
    await page.goto(path)
    await expectNoOverflow(page)
  }
})

test('shards and groups are labelled, because they share names', async ({ page }) => {
  await page.goto('/groups/kv.0')
  await expect(page.getByRole('heading', { name: 'Group kv.0' })).toBeVisible()
  await expect(page.getByRole('region', { name: 'Shard placement' })).toContainText('shard kv.2 in group kv.')
})

test('at 360 px, the nodes of the map do not overlap, and every page has a visible link', async ({
  page,
}) => {
  await page.setViewportSize({ width: 360, height: 800 })
  await page.goto('/')
  const boxOf = (node: string) => page.getByRole('button', { name: `Node ${node}, ready` }).boundingBox()
  const [left, right] = [await boxOf('n1'), await boxOf('n2')]
  expect(Number(left?.x) + Number(left?.width)).toBeLessThan(Number(right?.x))
  for (const link of await page.getByRole('navigation', { name: 'Pages' }).getByRole('link').all())
    await expect(link).toBeInViewport({ ratio: 1 })
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: test.info().outputPath(`live-${colorScheme}.png`), fullPage: true })
  }
})

test('at 360 px, a trace shows its whole title, and its order opens in view', async ({ page }) => {
  await page.setViewportSize({ width: 360, height: 640 })
  await page.goto('/traces')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).click()
  const title = page.getByRole('heading', { level: 1, name: /^Checkout of order/ })
  expect(await title.evaluate(box => box.scrollWidth - box.clientWidth)).toBe(0)
  await page.screenshot({ path: test.info().outputPath('title.png') })
  const id = (await title.textContent())?.split(' ')[3] ?? ''
  await page.goto('/data?keyspace=orders')
  await page.getByLabel('Key prefix').fill(` orders/${id} `)
  await page.keyboard.press('Enter')
  await expect(page).toHaveURL(/prefix=/)
  await page.getByRole('link', { name: id, exact: true }).click()
  await expect(page.getByRole('region', { name: 'Details' }).locator('pre').first()).toBeInViewport({
    ratio: 0.5,
  })
  await page.screenshot({ path: test.info().outputPath('value.png') })
})
