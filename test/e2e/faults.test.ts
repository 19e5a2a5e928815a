/** The Faults page: one sentence breaks something, and each fault has a way back. */
import { expect } from '@playwright/test'
import { type Cluster, test } from './cluster.ts'

async function active(cluster: Cluster): Promise<string[]> {
  const faults = JSON.parse(await cluster.run('fault', 'list', '--json')) as { readonly text: string }[]
  return faults.map(({ text }) => text)
}

test('a sentence is changed by keyboard, causes what it says, and is undone', async ({ cluster, page }) => {
  await page.goto('/faults?fault=slow-disk')
  await page.getByRole('combobox', { name: 'Node: n1' }).focus()
  for (const [key, role, name] of [
    ['Enter', 'option', 'n1'],
    ['ArrowDown', 'option', 'n2'],
    ['Enter', 'combobox', 'Node: n2'],
  ] as const) {
    await page.keyboard.press(key)
    await expect(page.getByRole(role, { name })).toBeFocused()
  }
  const extra = page.getByRole('textbox', { name: 'Added latency in milliseconds' })
  await extra.fill('60001')
  await expect(page.getByRole('button', { name: 'Inject', exact: true })).toBeDisabled()
  await extra.fill('60')
  await expect(page.getByText('cluster fault slow-disk n2 60 --seconds 30')).toBeVisible()
  await page.getByRole('button', { name: 'Inject', exact: true }).click()
  await expect(page.getByText('Each disk commit on n2 takes 60 ms longer')).toBeVisible()
  expect(await active(cluster)).toEqual(['slow-disk n2 60 ms for 30 s'])
  await page.getByRole('button', { name: 'Clear disk delay' }).click()
  await expect(page.getByText('No active faults.')).toBeVisible()
  expect(await active(cluster)).toEqual([])
})

test('a story is played to its end, step by step', async ({ page }) => {
  await page.goto('/faults/leader-dies')
  await page.getByRole('button', { name: 'Run scenario' }).click()
  await expect(page.getByRole('button', { name: 'Stop and clear faults' })).toBeVisible()
  await expect(page.getByText('Scenario passed')).toBeVisible({ timeout: 110_000 })
  await expect(page.getByRole('img', { name: 'as expected', exact: true })).toHaveCount(6)
})

test('three buyers get two goods from the shop, and three from quorums', async ({ page }) => {
  await page.goto('/faults/three-sell-two')
  await page.getByRole('button', { name: 'Run scenario' }).click()
  await expect(page.getByText('Scenario passed')).toBeVisible()
  await expect(page.getByText('3 sold of 2, and the stored count is 1')).toBeVisible()
  await expect(page.getByText('2 sold of 2, 1 rejected, 0 left, 2 paid')).toBeVisible()
  await page.goto('/groups/lesson.0')
  await expect(page.getByText('leaderless: each request needs 2 of 3 votes.')).toBeVisible()
  await expect(page.getByTitle('latest version')).toHaveCount(3)
})

test('"Heal the partition" heals only its own, in the list and on the map', async ({ cluster, page }) => {
  for (const sides of ['n1|n2', 'n1|n3', 'n2|n3']) await cluster.run('fault', 'partition', sides)
  await page.goto('/faults')
  await page.getByRole('button', { name: 'Link between n2 and n3' }).click()
  await page.getByRole('menuitem', { name: 'Heal partition n2|n3' }).click()
  const heals = page.getByRole('button', { name: 'Heal the partition' })
  await expect(heals).toHaveCount(2)
  await heals.first().click()
  await expect(heals).toHaveCount(1)
  expect(await active(cluster)).toEqual(['partition n1|n3'])
})

test('a double click or a held key acts once, and a delay is labelled with its range', async ({
  cluster,
  page,
}) => {
  const actions: string[] = []
  page.on('request', request => request.method() !== 'GET' && actions.push(request.method()))
  await page.goto('/faults?fault=delay')
  await page.getByRole('textbox').last().fill('120')
  await page.getByRole('textbox').first().fill('100')
  const inject = page.getByRole('button', { name: 'Inject', exact: true })
  const clears = page.getByRole('button', { name: 'Clear message delay' })
  await inject.dblclick()
  await expect(page.getByRole('banner')).toContainText('1 fault: delay messages *→n3 100 to 120 ms')
  // Without a release in between, the second press is a repeat.
  await inject.focus()
  await page.keyboard.down('Enter')
  await page.keyboard.down('Enter')
  await page.keyboard.up('Enter')
  await expect(clears).toHaveCount(2)
  // The second row takes the place of the first before the second click arrives.
  await clears.first().click()
  await expect(clears).toHaveCount(1)
  await page.mouse.down({ clickCount: 2 })
  await page.mouse.up({ clickCount: 2 })
  expect(await active(cluster)).toHaveLength(1)
  expect(actions).toHaveLength(3)
})

test('"Paid" does not outlast an order that failed', async ({ cluster, page }) => {
  await page.goto('/')
  const order = page.getByRole('button', { name: 'Place an order', exact: true })
  const paid = page.getByRole('link', { name: /^Paid/ })
  await order.click()
  await expect(paid).toBeVisible()
  for (const node of ['n1', 'n2']) await cluster.kill(node)
  await order.click()
  await expect(page.getByRole('alert')).toBeVisible()
  await expect(paid).toBeHidden()
})
