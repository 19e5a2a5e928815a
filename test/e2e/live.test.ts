/** The Live page: a visitor sees that the cluster is fine, breaks it, and mends it. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, type Page } from '@playwright/test'
import { test } from './cluster.ts'

const heading = (page: Page, name: string) => expect(page.getByRole('heading', { name })).toBeVisible()

test('a node is killed on the map, and started again by the way out', async ({ page }) => {
  await page.goto('/')
  await heading(page, 'Fine.')
  await page.getByRole('button', { name: 'Node n1, ready' }).click()
  await page.getByRole('menuitem', { name: 'Kill' }).click()
  await heading(page, 'One node is down.')
  await expect(page.getByText('1 fault: kill n1')).toBeVisible()
  await page.getByRole('button', { name: 'Restart n1' }).click()
  await heading(page, 'Fine.')
  await expect(page.getByText('No faults')).toBeVisible()
})

test('the command beside a way out does the same when it is pasted into a shell', async ({
  cluster,
  page,
}) => {
  await cluster.run('fault', 'kill', 'n2')
  await page.goto('/')
  await heading(page, 'One node is down.')
  const command = await page.getByText(/pnpm cluster fault restart n2 --data/).textContent()
  await promisify(execFile)('sh', ['-c', String(command)], { cwd: import.meta.dirname })
  await heading(page, 'Fine.')
})

test('a line that is drawn across two links cuts off their node; Reset all heals it', async ({
  cluster,
  page,
}) => {
  await page.goto('/')
  await heading(page, 'Fine.')
  const [first, second] = await Promise.all(
    ['n1', 'n2'].map(node => page.getByRole('button', { name: `Node ${node}, ready` }).boundingBox()),
  )
  if (!first || !second) throw new Error('a node is not shown')
  // From below n2 to below n1: where the links run between them depends on the number of groups.
  const y = second.y + second.height + 10
  await page.mouse.move(second.x + second.width / 2, y)
  await page.mouse.down()
  await page.mouse.move(first.x + first.width / 2, y, { steps: 12 })
  await page.mouse.up()
  await heading(page, 'n3 is cut off.')
  const status = JSON.parse(await cluster.run('fault', 'list', '--json')) as { text: string }[]
  expect(status.map(({ text }) => text)).toEqual(['partition n1,n2|n3'])
  await page.getByRole('button', { name: 'Reset all' }).click()
  await heading(page, 'Fine.')
})

test('the map is also a table, which the keyboard opens and uses', async ({ page }) => {
  await page.goto('/')
  await heading(page, 'Fine.')
  await page.keyboard.press('m')
  const matrix = page.getByRole('table', { name: 'Round trips between the nodes' })
  await matrix.getByRole('button', { name: /^Link between n1 and n3: .* ms$/ }).focus()
  await page.keyboard.press('Enter')
  await expect(page.getByRole('menuitem', { name: 'n3 no longer hears n1' })).toBeVisible()
})

for (const [width, height] of [
  [640, 400],
  [1000, 700],
  [1110, 700],
  [1280, 700],
] as const) {
  test(`in a window of ${width} × ${height} an order can be followed, and all that happened be read`, async ({
    page,
  }) => {
    await page.setViewportSize({ width, height })
    await page.goto('/')
    await page.getByRole('button', { name: 'Order something' }).click()
    // A click fails if something covers it.
    await page.getByRole('link', { name: /^Paid/ }).click({ trial: true })
    await page
      .getByRole('button', { name: /is ready/ })
      .last()
      .click({ trial: true })
    await page.getByRole('button', { name: 'Hide' }).click()
  })
}
