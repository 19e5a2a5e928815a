/** Every page, light and dark, by the rules of axe for WCAG 2.2 AA. */
import AxeBuilder from '@axe-core/playwright'
import { expect } from '@playwright/test'
import { test } from './cluster.ts'

const pages = {
  Live: '/',
  Timeline: '/score',
  Groups: '/groups/orders.0',
  Nodes: '/nodes?tab=actors',
  Faults: '/faults',
  Traces: '/traces',
  Lab: '/lab',
}

test.beforeAll(({ cluster }) => cluster.run('order', 'demo'))

for (const [name, path] of Object.entries(pages)) {
  for (const colorScheme of ['light', 'dark'] as const) {
    const tag = name === 'Live' && colorScheme === 'light' ? ['@ci'] : []
    test(`${name} can be read and used by everybody (${colorScheme})`, { tag }, async ({ page }) => {
      await page.emulateMedia({ colorScheme })
      await page.goto(path)
      const link = page.getByRole('link', { name, exact: true })
      await expect(link.and(page.locator('[aria-current=page]'))).toBeVisible()
      await page.waitForLoadState('networkidle')
      const axe = new AxeBuilder({ page }).withTags(['wcag2a', 'wcag2aa', 'wcag22aa'])
      const { violations } = await axe.analyze()
      const found = violations.map(
        ({ id, nodes }) => `${id}: ${nodes.map(({ target }) => target.join(' ')).join(', ')}`,
      )
      expect(found).toEqual([])
    })
  }

  test(`${name} at twice its size: Clear injected faults is in reach, and nothing lies beside the window`, async ({
    page,
  }) => {
    await page.setViewportSize({ width: 640, height: 400 })
    await page.goto(path)
    const reset = await page.getByRole('button', { name: 'Clear injected faults' }).boundingBox()
    expect((reset?.x ?? Number.NaN) + (reset?.width ?? 0)).toBeLessThanOrEqual(640)
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(640)
  })
}
