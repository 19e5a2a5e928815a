/** The auction's payments, as an operator sees them. */
import { expect, test } from '@playwright/test'
import { loginLink } from '../../../cluster/src/node/http/auth/signed-sessions.ts'
import { Lot, Payment } from '../../../library/examples/auction/actors.ts'
import { mockCharges } from '../../../library/examples/auction/mock-payments.ts'
import { startOrders } from '../../../library/src/hosts/join/admin.fixture.ts'
import { withDashboard } from '../standalone.ts'

test('the Workflows page shows a declined payment with its cause, and the retries of the others', async ({
  page,
}) => {
  const site = await startOrders(1, { actors: [Lot], runs: [Payment] })
  const amounts = { declined: 2_000, fails: 503, hangs: 504 }
  await withDashboard(site, async dashboard => {
    for (const [id, amount] of Object.entries(amounts))
      await site.app.transaction(async tx => {
        const lot = tx.get(Lot, id)
        await lot.open({ title: id, category: 'Art', seller: 'sue', sellerName: 'Sue', minutes: 0.05 })
        await lot.bid({ user: 'ann', name: 'Ann', amount })
      })
    await page.goto(loginLink(dashboard, site.token, 'viewer'))
    await page.getByRole('link', { name: 'Workflows', exact: true }).click()
    const list = page.getByRole('region', { name: 'Runs' })
    await expect(list.getByRole('button', { name: 'completed 2' })).toBeVisible()
    for (const key of ['fails', 'hangs']) {
      await list.getByRole('link', { name: `payments ${key}` }).click()
      const report = page.getByRole('region', { name: 'Run report' })
      await expect(report).toContainText(`"id":"${key}"`)
      await expect(report.getByRole('listitem').first().getByRole('img')).toHaveAccessibleName(
        /failed attempt/,
      )
      await report.getByRole('link', { name: 'Close' }).click()
    }
    await list.getByRole('button', { name: 'failed or cancelled 1' }).click()
    await expect(list.locator('tbody tr')).toHaveText([/payments.*declined.*failed.*the card was declined/])
    await page.screenshot({ path: test.info().outputPath('declined.png') })
    expect([...mockCharges.values()].map(({ amount }) => amount).sort()).toEqual([503, 504])
  }).finally(site.stop)
})
