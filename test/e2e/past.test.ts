/** The past: a click on the score shows that moment on every page, and "Go live" brings the present back. */
import { expect, type Page } from '@playwright/test'
import { test } from './cluster.ts'

const widthMs = 60_000
/** A live score ends this long ago. */
const behindMs = 1_000

const timeOfDay = (atMs: number) => new Date(atMs).toLocaleTimeString('en-GB')
const open = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click()
const heading = (page: Page, name: string) => expect(page.getByRole('heading', { name })).toBeVisible()

/** Clicks the score at the foot of the page where it shows this moment, and returns the one that was met. */
async function clickMoment(page: Page, atMs: number): Promise<number> {
  const plot = await page.getByRole('slider', { name: 'Timeline position' }).boundingBox()
  if (plot === null) throw new Error('there is no score')
  const agoMs = Date.now() - behindMs - atMs
  await page.mouse.click(plot.x + plot.width * (1 - agoMs / widthMs), plot.y + plot.height / 2)
  await page.waitForURL(/[?&]at=\d+/)
  return Number(new URL(page.url()).searchParams.get('at'))
}

/** A pixel is 50 ms. On a busy machine, the score lags and so does the click: it may miss on either side. */
async function clickBetween(page: Page, minMs: number, maxMs: number): Promise<number> {
  const middleMs = (minMs + maxMs) / 2
  for (let aimMs = middleMs; ; ) {
    const atMs = await clickMoment(page, aimMs)
    if (atMs >= minMs && atMs <= maxMs) return atMs
    aimMs += (middleMs - atMs) / 2
    await page.getByRole('contentinfo').getByRole('button', { name: 'Go live' }).click()
    await expect(page).not.toHaveURL(/[?&]at=/)
  }
}

test('a click on the time when a node was down shows it on every page, until the page goes live', async ({
  cluster,
  page,
}) => {
  await cluster.run('lead', 'orders.0', 'n1')
  await page.goto(`/?win=${widthMs}`)
  await heading(page, 'Healthy.')
  await cluster.run('fault', 'kill', 'n1')
  await heading(page, 'One node is down.')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).waitFor()
  const downMs = Date.now()
  // The time to aim at: 20 pixels.
  await page.waitForTimeout(1_000)
  const upMs = Date.now()
  await cluster.run('fault', 'restart', 'n1')
  await heading(page, 'Healthy.')
  await cluster.run('lead', 'orders.0', 'n1')

  const atMs = await clickBetween(page, downMs, upMs)
  const time = timeOfDay(atMs)
  await heading(page, `At ${time}: One node is down.`)
  await expect(page.getByRole('button', { name: 'Node n1, killed' })).toBeVisible()
  await expect(page.getByText('No injected faults now')).toBeVisible()
  const order = page.getByRole('button', { name: 'Place an order' })
  await expect(order).toHaveAttribute('title', 'Historical views are read-only. Go live first.')
  const pages: Readonly<Record<string, readonly (string | RegExp)[]>> = {
    Timeline: [/^\d\d:\d\d:\d\d\.\d{3}, 120 ms$/],
    Groups: [/^led by n[23], /, /^committed up to slot \d+/],
    Nodes: ['Select a node to see its resource usage at this time.'],
    'Runtime actors': [
      / active in the preceding second on /,
      'Actor state is available only in the live view.',
    ],
    Faults: [`Active faults at ${time}`, 'n1 was killed', 'Historical views are read-only. Go live first.'],
    Traces: [`before ${time}`, 'No transactions in doubt'],
  }
  for (const [name, texts] of Object.entries(pages)) {
    await open(page, name)
    await expect(page.getByRole('banner').getByText(`At ${time}: One node is down`)).toBeVisible()
    for (const text of texts) await expect(page.getByRole('main').getByText(text).first()).toBeVisible()
  }
  // Earlier tests on this cluster may have left a page of slower requests.
  await page.getByRole('combobox', { name: /^Sort/ }).click()
  await page.getByRole('option', { name: 'newest first' }).click()
  await expect(page.getByRole('cell', { name: /^checkout / }).first()).toBeVisible()

  await page.getByRole('contentinfo').getByRole('button', { name: 'Go live' }).click()
  await expect(page).not.toHaveURL(/[?&]at=/)
  await expect(page.getByText('No injected faults', { exact: true })).toBeVisible()
  await open(page, 'Groups')
  await expect(page.getByText(/^led by n1, /)).toBeVisible()
  await open(page, 'Nodes')
  await open(page, 'Runtime actors')
  await expect(page.getByRole('table', { name: 'Runtime actors' })).toBeVisible()
  await open(page, 'Live')
  await heading(page, 'Healthy.')
})

test('times at the right edge of the score leave "Go live" free', async ({ page }) => {
  await page.goto(`/?win=${widthMs}`)
  await heading(page, 'Healthy.')
  await clickMoment(page, Date.now() - behindMs - widthMs / 2)
  const plot = page.getByRole('slider', { name: 'Timeline position' })
  const { x = 0, y = 0, width = 0, height = 0 } = (await plot.boundingBox()) ?? {}
  const at = [x + width - 2, y + height / 2] as const
  const live = await page.getByRole('contentinfo').getByRole('button', { name: 'Go live' }).boundingBox()
  const times = plot.getByText(/^\d\d:\d\d:\d\d/)
  const ends = () =>
    times.evaluateAll(all => Math.max(...all.map(time => time.getBoundingClientRect().right)))
  const edge = { least: x + width - 10, most: live?.x ?? 0 }
  // The time under the pointer, then the moment that the page shows.
  for (const act of [() => page.mouse.move(...at), () => page.mouse.click(...at)]) {
    await act()
    await expect.poll(ends).toBeGreaterThan(edge.least)
    expect(await ends()).toBeLessThan(edge.most)
  }
})
