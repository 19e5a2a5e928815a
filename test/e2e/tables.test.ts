/** The pages that list what a cluster does: requests, groups and their logs, and runtime actors. */
import { expect, type Page } from '@playwright/test'
import { checkAppearance } from './appearance.ts'
import { test } from './cluster.ts'

// Without faults, as most clusters run.
test.use({ flags: '' })
test.beforeAll(({ cluster }) => cluster.run('order', 'demo'))

const rowWith = (page: Page, text: RegExp) => page.getByRole('row').filter({ hasText: text }).first()

test('a request in the list leads to its trace, whose address can be opened again', async ({ page }) => {
  await page.goto('/traces?win=60000&group=stock.0&sort=newest')
  await expect(page.getByRole('heading', { name: 'No transactions in doubt' })).toBeVisible()
  await rowWith(page, /checkout /)
    .getByRole('button')
    .click()
  await page.waitForURL(/\/traces\/[0-9a-f]{32}.*at=\d+/)
  const url = new URL(page.url())
  await page.goto(url.href)
  await expect(page.getByRole('heading', { level: 1, name: /^Checkout/ })).toBeVisible()
  expect(new URL(page.url()).pathname).toBe(url.pathname)
  expect(new URL(page.url()).searchParams.get('at')).toBe(url.searchParams.get('at'))
  await page.getByRole('link', { name: 'Traces', exact: true }).click()
  await expect(page.getByRole('table', { name: 'Requests' })).toBeVisible()
})

test('the address of a node page selects its runtime actors', async ({ page }) => {
  const table = page.getByRole('table', { name: 'Runtime actors' })
  await page.goto('/nodes?tab=actors&win=60000&find=acceptor+orders')
  await expect(table.getByRole('button', { name: 'acceptor/orders.0' })).toHaveCount(3)
  await page.goto('/nodes/n2?tab=actors&actor=n2/fullness/main')
  await expect(table.getByRole('button', { name: 'acceptor/orders.0' })).toHaveCount(1)
  await expect(rowWith(page, /^fullness\/main \(gossip\)n2/)).toHaveAttribute('aria-current', 'true')
  const inspector = page.getByRole('region', { name: 'fullness/main on n2' })
  await expect(inspector).toContainText('Responsible for gossip about free capacity and versions.')
  await expect(inspector.getByRole('button', { name: 'fullness' }).first()).toHaveAccessibleDescription(
    /^Gossip/,
  )
  await checkAppearance(page, 'runtime-actors')
  await page.getByRole('link', { name: 'Overview' }).click()
  await expect(page.getByRole('table', { name: 'Replicas' })).toBeVisible()
})

test('the newest slots of a log are applied everywhere; one of them names its request', async ({ page }) => {
  await page.goto('/groups/orders.0')
  const slot = page.getByRole('button', { name: /^Slot \d+, decide$/ }).first()
  await slot.click()
  await page.waitForURL(/\/groups\/orders\.0\/\d+/)
  const detail = page.getByRole('region', { name: /^Slot \d+$/ })
  await expect(detail.getByRole('link', { name: /^checkout/ })).toBeVisible()
  await expect(detail.getByText(/^Committed, .*durable on a majority/)).toBeVisible()
  const before = page.url()
  await slot.focus()
  await page.keyboard.press('ArrowLeft')
  await expect(page).not.toHaveURL(before)
})

test('all keys are shown with their groups and sizes, also after a shard has moved', async ({
  page,
  cluster,
}) => {
  await cluster.run('kv', 'put', 'ffffffff~large', JSON.stringify('x'.repeat(50_000)))
  await page.goto('/groups/kv.0')
  const shard = page.getByRole('list', { name: 'kv' }).getByRole('listitem').last()
  await expect(shard).toContainText(/^shard kv\.2 in group kv\.050(\.\d)? kB/)
  await cluster.run('move', 'kv.2', 'stock.0')
  await expect(shard).toContainText(/^shard kv\.2 in group stock\.050(\.\d)? kB/)
  await cluster.run('move', 'kv.2', 'kv.0')
})

test('actors are found by their names, and inspected with the keyboard', async ({ page }) => {
  await page.goto('/nodes')
  await expect(page.getByRole('table', { name: 'Nodes' })).toBeVisible()
  await page.keyboard.press('g')
  await page.keyboard.press('a')
  await page.getByRole('searchbox', { name: 'Find actors' }).fill('acceptor orders n2')
  await expect(rowWith(page, /^acceptor\/orders\.0n2/)).toBeVisible()
  await expect(page.getByRole('row')).toHaveCount(2)
  await page.getByRole('heading', { name: 'Nodes' }).click()
  await page.keyboard.press('j')
  const inspector = page.getByRole('region', { name: 'acceptor/orders.0 on n2' })
  await expect(inspector.getByText('heartbeat').first()).toBeVisible()
  await expect(inspector.getByText('promise').first()).toBeVisible()
  await page.keyboard.press('Escape')
  await expect(page.getByText('No actor selected.')).toBeVisible()
  await expect(inspector).toBeHidden()
})

test('a checkout is shown as a waterfall; without --jaeger there is no link to it', async ({ page }) => {
  // The demo checks out twice, and its second checkout only reads. So this test has an order of its own.
  await page.goto('/traces')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).click()
  const trace = page.getByRole('region', { name: 'Trace' })
  const order = (await trace.getByRole('heading', { name: /checkout/ }).textContent())?.match(
    /\w{8}~\S+/,
  )?.[0]
  await page.goto('/traces')
  await page
    .getByRole('row')
    .filter({ has: page.getByRole('cell', { name: `checkout ${order}`, exact: true }) })
    .getByRole('button')
    .click()
  await expect(trace.getByText('submit to orders.0', { exact: true })).toBeVisible()
  await expect(trace.getByText('vote').first()).toBeVisible()
  await expect(page.getByRole('link', { name: 'Open in Jaeger' })).toHaveCount(0)
})

test('without --faults, nothing can be broken, and the page says what allows it', async ({ page }) => {
  await page.goto('/')
  await page.getByRole('button', { name: 'Node n1, ready' }).click()
  await expect(page.getByText('requires a cluster started with --faults')).toBeVisible()
  await expect(page.getByRole('menuitem', { name: 'Kill' })).toBeDisabled()
})
