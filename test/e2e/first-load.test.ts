/** What a browser loads before it shows the Live page for the first time. */
import { expect, type Request } from '@playwright/test'
import { test } from './cluster.ts'

/** Compressed, as they are sent. */
const maxBytes = 250 * 1_024
const loaded: ReadonlySet<string> = new Set(['document', 'script', 'stylesheet', 'font'])

test('the Live page is there after 250 KB of scripts, styles and fonts', { tag: '@ci' }, async ({ page }) => {
  const requests: Request[] = []
  page.on('requestfinished', request => {
    if (loaded.has(request.resourceType())) requests.push(request)
  })
  // The other pages are preloaded after 10 s, which a busy machine can reach before this page is complete.
  await page.addInitScript(`{
    const schedule = window.setTimeout
    window.setTimeout = (run, ms, ...rest) => (ms >= 10_000 ? 0 : schedule(run, ms, ...rest))
  }`)
  await page.goto('/')
  await expect(page.getByRole('heading', { name: 'Healthy.' })).toBeVisible()
  await expect(page.getByRole('button', { name: 'Node n3, ready' })).toBeVisible()
  await page.waitForLoadState('networkidle')
  const sizes = await Promise.all(
    requests.map(async request => {
      const { responseBodySize } = await request.sizes()
      return { path: new URL(request.url()).pathname, bytes: responseBodySize }
    }),
  )
  const all = sizes.reduce((sum, { bytes }) => sum + bytes, 0)
  const list = sizes.map(({ path, bytes }) => `${bytes} ${path}`).join('\n')
  expect(sizes.map(({ path }) => path)).toContainEqual(expect.stringMatching(/\/live-.*\.js$/))
  expect(sizes.map(({ path }) => path)).toContainEqual(expect.stringMatching(/\.woff2$/))
  expect(all, list).toBeLessThanOrEqual(maxBytes)
})
