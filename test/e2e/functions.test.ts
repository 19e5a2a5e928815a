/** An operator finds a query that scans, and a job that keeps failing. */
import { expect, test } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import type { Application } from '../../library/src/application/application.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { actor, connect, job, workflow } from '../../library/src/index.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

const Issue = actor({
  type: 'issues',
  state: () => ({ votes: 0 }),
  index: { popular: issue => (issue.votes > 0 ? 'yes' : undefined) },
  on: { vote: issue => ++issue.votes },
})
const Digest = job({
  type: 'digests',
  maxAttempts: 3,
  backoff: { initialMs: 1 },
  run() {
    throw new Error('<b>smtp://mailer:hunter2@mail</b> rejects the sender')
  },
})
const Triage = workflow({ type: 'triages', run: ctx => ctx.step('label', () => 'bug') })

test('[FC3, FC4, FC8, WK1] the Functions page shows a scan, and the failing job of a worker', async ({
  page,
}) => {
  test.setTimeout(400_000)
  const errors: Error[] = []
  page.on('pageerror', error => errors.push(error))
  const site = await startOrders(1, { actors: [Issue], runs: [Triage] })
  const app = site.app as unknown as Application
  const worker = await connect({ urls: [site.url], token: site.token, actors: [], runs: [Digest] })
  const visit = async (dashboard: string): Promise<void> => {
    await Promise.all(Array.from({ length: 1_000 }, (_, at) => app.get(Issue, `i${at}`).vote()))
    await app.query(async db => (await db.list(Issue, '')).slice(0, 5), { name: 'topIssues' })
    await app.find(Issue, 'popular', 'yes', { limit: 5 })
    await app.run(Triage, 'i1')
    await expect(worker.run(Digest, 'monday')).rejects.toThrow()

    await page.goto(loginLink(dashboard, site.token, 'viewer'))
    await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name: 'Functions' }).click()
    const table = page.getByRole('table', { name: 'Functions' })
    const row = (name: string) =>
      table.getByRole('row').filter({ has: page.getByText(name, { exact: true }) })
    await expect(table.locator('tbody').first()).toContainText(
      /Runs with errors.*digests.*Error: <b>smtp:\/\/\[redacted\]@mail<\/b> rejects the sender/,
    )
    await expect(row('digests').getByRole('cell').nth(4)).toHaveText('3')
    await expect(row('issues.vote').getByRole('cell').nth(2)).toHaveText('1,000')
    await expect(row('triages')).toContainText('workflow')
    const workers = page.getByRole('table', { name: 'Workers' }).getByRole('row')
    await expect(workers.filter({ hasText: 'client' })).toContainText(/pid \d+.*active.*jobs: digests/)
    await expect(workers.filter({ hasText: 'n1' })).toContainText('workflows: triages; actors: issues')
    await checkAppearance(page, 'functions')

    await table.getByRole('button', { name: 'read per returned' }).click()
    const first = table.locator('tbody', { hasText: 'Calls' }).getByRole('row').nth(1)
    await expect(first).toContainText('topIssues')
    await expect(first.getByRole('cell', { name: 'warning 200' })).toBeVisible()
    await expect(row('issues.find(popular)').getByRole('cell').nth(9)).toHaveText('1')
    await page.getByRole('link', { name: 'slow traces of topIssues' }).click()
    await expect(page).toHaveURL(/\/traces\?function=topIssues&last=600000&sort=slowest$/)
    await expect(page.getByLabel('Time range')).toContainText('10 minutes')

    await page.goBack()
    await page.getByRole('region', { name: 'Functions' }).getByLabel('Name').pressSequentially('DIG')
    await expect(row('topIssues')).toHaveCount(0)
    await table.getByRole('link', { name: 'runs of digests' }).click()
    await expect(page.getByRole('region', { name: 'Runs' })).toContainText('monday')
  }
  await withDashboard(site, visit).finally(() => worker.close().then(site.stop))
  expect(errors).toEqual([])
})
