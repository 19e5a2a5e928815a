/** The Live page: a visitor sees that the cluster is fine, breaks it, and mends it. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, type Locator, type Page } from '@playwright/test'
import { test } from './cluster.ts'

const heading = (page: Page, name: string) => expect(page.getByRole('heading', { name })).toBeVisible()

async function centre(page: Page, node: string): Promise<{ x: number; y: number }> {
  const box = await page.getByRole('button', { name: `Node ${node}, ready` }).boundingBox()
  if (box === null) throw new Error(`${node} is not shown`)
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 }
}

test('a node is killed on the map, and started again by the way out', async ({ page }) => {
  await page.goto('/')
  await heading(page, 'Healthy.')
  await page.getByRole('button', { name: 'Node n1, ready' }).click()
  await page.getByRole('menuitem', { name: 'Kill' }).click()
  await heading(page, 'One node is down.')
  await expect(page.getByText('1 fault: kill n1')).toBeVisible()
  await page.getByRole('button', { name: 'Restart n1' }).click()
  await heading(page, 'Healthy.')
  await expect(page.getByText('No injected faults')).toBeVisible()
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
  await heading(page, 'Healthy.')
})

test('a line that is drawn across two links cuts off their node; Clear injected faults heals it', async ({
  cluster,
  page,
}) => {
  await page.goto('/')
  await heading(page, 'Healthy.')
  const [n1, n2, n3] = await Promise.all([centre(page, 'n1'), centre(page, 'n2'), centre(page, 'n3')])
  // From the free corner of the map, far from all that can be clicked.
  await page.mouse.move(n2.x, n3.y)
  await page.mouse.down()
  await page.mouse.move(n1.x, (n1.y + n3.y) / 2, { steps: 12 })
  await page.mouse.up()
  await heading(page, 'n3 is isolated.')
  const status = JSON.parse(await cluster.run('fault', 'list', '--json')) as { text: string }[]
  expect(status.map(({ text }) => text)).toEqual(['partition n1,n2|n3'])
  await page.getByRole('button', { name: 'Clear injected faults' }).click()
  await heading(page, 'Healthy.')
})

for (const width of [1000, 1280]) {
  test(`in a window of ${width}, changes that wait for a proof do not move the map`, async ({
    cluster,
    page,
  }) => {
    await page.setViewportSize({ width, height: 800 })
    await page.goto('/')
    const waiting = page.getByText('not checked yet')
    const fine = page.getByRole('main').filter({ hasText: 'Consistency check passed' })
    const mapIn = (main: Locator) => main.getByRole('button', { name: 'Node n1, ready' })
    const before = await mapIn(fine.filter({ hasNot: waiting })).evaluate(
      node => node.getBoundingClientRect().top,
    )
    let after: number | undefined
    // A check that is already due covers a write at once, so the writes continue until one has to wait.
    await expect
      .poll(async () => {
        await cluster.run('kv', 'put', 'colour', '1')
        after = await mapIn(fine.filter({ has: waiting })).evaluateAll(
          ([node]) => node?.getBoundingClientRect().top,
        )
        return after
      })
      .toBeDefined()
    expect(after).toBe(before)
  })
}

test('the replay of an order does not begin anew when the map changes its size', async ({ page }) => {
  await page.goto('/')
  await page.getByRole('button', { name: 'Place an order' }).click()
  const dot = page.getByText('durable', { exact: true }).last().locator('..')
  await dot.evaluate(element => element.getAnimations()[0]?.finish())
  const before = await centre(page, 'n2')
  await page.setViewportSize({ width: 1400, height: 900 })
  await expect.poll(async () => (await centre(page, 'n2')).x).toBeGreaterThan(before.x)
  expect(await dot.evaluate(element => element.getAnimations().length)).toBe(0)
})

test('the map is also a table, which the keyboard opens and uses', async ({ page }) => {
  await page.goto('/')
  await heading(page, 'Healthy.')
  await page.keyboard.press('m')
  const matrix = page.getByRole('table', { name: 'Round-trip times between nodes' })
  await matrix.getByRole('button', { name: /^Link between n1 and n3: .* ms$/ }).focus()
  await page.keyboard.press('Enter')
  await expect(page.getByRole('menuitem', { name: 'Drop messages from n1 to n3' })).toBeVisible()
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
    await page.getByRole('button', { name: 'Place an order' }).click()
    // A click fails if something covers it.
    await page.getByRole('link', { name: /^Paid/ }).click({ trial: true })
    await page
      .getByRole('button', { name: /is ready/ })
      .last()
      .click({ trial: true })
    await page.getByRole('button', { name: 'Hide' }).click()
  })
}
