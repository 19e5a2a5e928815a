/** Checkouts in the UI of a real Jaeger, by both routes of the tracing guide. */
import { readFile, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { expect, type Page } from '@playwright/test'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { TraceV1 } from '../../dashboard/server/traces/jaeger/trace-v1.ts'
import { ensureServer } from '../server-package.ts'
import { checkout, coordinatorCrash, exportedTrace, test, withServer } from './jaeger.ts'

const route = 'POST /orders/checkout'
const rows = (page: Page) => page.locator('.span-name')

/** Leaves the root span's details open. */
async function expectCleanTrace(page: Page, { spans, warnings }: TraceV1) {
  expect(warnings).toBeNull()
  expect(spans.flatMap(span => span.warnings?.map(text => `${span.operationName}: ${text}`) ?? [])).toEqual(
    [],
  )
  // The UI renders only the visible rows.
  await page.setViewportSize({ width: 1280, height: 800 + 30 * spans.length })
  await expect(page.getByRole('heading', { level: 1 })).toContainText(`gateway: ${route}`)
  await expect(rows(page)).toHaveCount(spans.length)
  for (const name of ['coordinate', 'prepare stock.0', 'vote', 'fsync'])
    await expect(rows(page).filter({ hasText: name }).first()).toBeVisible()
  await rows(page).first().click()
  await expect(page.locator('.detail-row')).toContainText(hostname())
  await expect(page.getByText('Warnings')).toHaveCount(0)
}

test('Jaeger finds a checkout and shows it without warnings', async ({ cluster, jaeger, page }) => {
  const traceId = await checkout(cluster)
  const trace = await exportedTrace(cluster, jaeger, traceId)
  await page.goto(`${jaeger.ui}/search?service=stock&limit=100`)
  await page.getByRole('heading', { name: traceId.slice(0, 7) }).click()
  await expectCleanTrace(page, trace)
  const later = trace.spans.flatMap(({ tags }) => tags).find(({ key }) => key === 'synod.background_trace')
  const { spans } = await exportedTrace(cluster, jaeger, String(later?.value))
  expect(spans.flatMap(({ warnings }) => warnings ?? [])).toEqual([])
  await page.goto(`${jaeger.ui}/trace/${later?.value}`)
  await expect(rows(page).first()).toContainText('background work')
  await expect(rows(page)).toHaveCount(spans.length)
})

test("the guide's proxy shows Synod's store in the Jaeger UI", async ({ cluster, jaeger, page }, info) => {
  const caddy = await ensureServer('caddy')
  const guide = await readFile(new URL('../../docs/reference/tracing.md', import.meta.url), 'utf8')
  const proxy = `http://127.0.0.1:${await freeBasePort()}`
  const addresses: Record<string, string> = { 8080: proxy, 8000: cluster.dashboard, 16686: jaeger.ui }
  const config = (/```caddyfile\n(.*?)```/s.exec(guide)?.[1] ?? '').replace(
    /127\.0\.0\.1:(\d+)/g,
    (_, port) => new URL(addresses[port] ?? '').host,
  )
  expect(config).toContain('admin off')
  const file = info.outputPath('Caddyfile')
  await writeFile(file, config)
  const env = { ...caddy.env, HOME: info.outputDir, SYNOD_TOKEN: (await cluster.run('token')).trim() }
  const traceId = await checkout(cluster)
  const trace = await exportedTrace(cluster, jaeger, traceId)
  // The dashboard's cookie is valid on all ports, and would hide a missing token.
  await page.context().clearCookies()
  await withServer({ ...caddy, env }, ['run', '--config', file], proxy, async () => {
    await page.goto(`${proxy}/search?service=stock&limit=100`)
    await page.getByRole('heading', { name: traceId.slice(0, 7) }).click()
    await expectCleanTrace(page, trace)
    // Jaeger 1.31 has no such route, so this response is Synod's.
    expect((await fetch(`${proxy}/api/v3/trace-summaries`)).status).toBe(400)
  })
})

test('Jaeger shows the failover in a checkout whose coordinator is killed', async ({
  cluster,
  jaeger,
  page,
}) => {
  const traceId = await checkout(cluster, coordinatorCrash)
  const trace = await exportedTrace(cluster, jaeger, traceId)
  await page.goto(`${jaeger.ui}/trace/${traceId}`)
  await expectCleanTrace(page, trace)
  await page.getByText('Logs', { exact: true }).click()
  // On a busy machine, the peers can elect a leader before the killed process has closed its sockets.
  await expect(page.locator('.detail-row')).toContainText(/node exited|n1 did not respond/)
  await expect(page.locator('.detail-row')).toContainText('leader elected')
})
