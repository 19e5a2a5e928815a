/** The traces of an application's functions, from a member and a `connect` worker without an SDK. */
import { expect, test } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { connect } from '../../library/src/index.ts'
import { Account, Mail, useAccounts } from '../processes/function-traces.fixture.ts'
import { withDashboard } from './standalone.ts'

test("the list names functions, shows Synod's requests last, and filters by function", async ({ page }) => {
  test.setTimeout(300_000)
  const site = await startOrders(1, { actors: [Account], runs: [] })
  const worker = await connect({ urls: [site.url], token: site.token, actors: [Account], runs: [Mail] })
  await withDashboard(site, async dashboard => {
    await Promise.all([useAccounts(worker, 'client'), worker.start(Mail, {}, { key: 'welcome' })])
    await page.goto(loginLink(dashboard, site.token, 'viewer'))
    await page.waitForURL(`${dashboard}/`)
    await page.goto(`${dashboard}/traces`)
    const rows = page.getByRole('row')
    await expect(rows.filter({ hasText: 'mails.run welcome' })).toContainText('failed')
    await expect(rows.last()).toContainText('internal')
    await page.goto(`${dashboard}/traces?function=client+checkout&sort=slowest`)
    await expect(rows.filter({ hasText: 'client checkout (commit)' })).toBeVisible()
    await expect(rows.filter({ hasText: 'accounts.deposit' })).toHaveCount(0)
    await rows.nth(1).click()
    await expect(page.getByRole('heading', { level: 1 })).toContainText('client checkout client committed in')
    await page.goBack()
    await rows.filter({ hasText: '(commit)' }).click()
    await expect(page.getByRole('heading', { level: 1 })).toContainText(
      'client checkout (commit) committed in',
    )
    await expect(page.getByRole('heading', { level: 2, name: 'client checkout (commit)' })).toBeVisible()
  }).finally(() => worker.close().then(site.stop))
})
