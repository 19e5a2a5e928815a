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

test('[FS9] three buyers get two goods from the shop, and three from quorums', async ({ page }) => {
  await page.goto('/faults/three-sell-two')
  await page.getByRole('button', { name: 'Run scenario' }).click()
  await expect(page.getByText('Scenario passed')).toBeVisible()
  await expect(page.getByText('3 sold of 2, and the stored count is 1')).toBeVisible()
  await expect(page.getByText('2 sold of 2, 1 rejected, 0 left, 2 paid')).toBeVisible()
  await page.goto('/groups/lesson.0')
  await expect(page.getByText('leaderless: each request needs 2 of 3 votes.')).toBeVisible()
  await expect(page.getByTitle('latest version')).toHaveCount(3)
})
