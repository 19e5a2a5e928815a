/** An operator finds and settles the sagas of a real application. */
import AxeBuilder from '@axe-core/playwright'
import { test as base, expect } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { Invoice, startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { saga } from '../../library/src/runs/journal/definition.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

const test = base.extend<{ orders: Awaited<ReturnType<typeof startOrders>> & { dashboard: string } }>({
  orders: [
    async ({ page }, use) => {
      const errors: Error[] = []
      page.on('pageerror', error => errors.push(error))
      const orders = await startOrders()
      await withDashboard(orders, dashboard => use({ ...orders, dashboard })).finally(orders.stop)
      expect(errors).toEqual([])
    },
    { timeout: 300_000 },
  ],
})

test('a viewer sees parked sagas, and an operator skips, retries and cancels', async ({ page, orders }) => {
  await orders.schedule('later')
  await orders.app.transaction(tx => tx.run(Invoice, 'march', { dueAt: Date.UTC(2100, 0) }))
  await orders.park('eu/7 & ?#')
  await orders.park('us/8')
  const button = (name: string) => page.getByRole('button', { name })
  const dialog = page.getByRole('alertdialog')
  const select = async (key: string, type = 'orders') => {
    await page.getByRole('table', { name: 'Runs' }).getByRole('link', { name: key }).click()
    const details = page.getByRole('region', { name: 'Run report' })
    await expect(details.getByRole('heading', { name: `${type} ${key}` })).toBeVisible()
    return details
  }
  const enter = async (role: 'viewer' | 'operator') => {
    await page.goto(loginLink(orders.dashboard, orders.token, role))
    await expect(page.getByText('2 sagas are parked')).toBeVisible()
    await page.getByRole('link', { name: 'Show sagas' }).click()
  }

  await enter('viewer')
  await select('us/8')
  await expect(button('Retry now')).toBeDisabled()
  await expect(button('Skip compensation')).toBeDisabled()

  await enter('operator')
  const skipped = await select('eu/7 & ?#')
  await expect(skipped).toContainText('parked at compensation of charge: the account is frozen')
  await expect(skipped).toContainText('Failed at ship: unknown address')
  await expect(skipped).toContainText('done, compensation parked')
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    const { violations } = await new AxeBuilder({ page })
      .withTags(['wcag2a', 'wcag2aa', 'wcag22aa'])
      .analyze()
    expect(violations).toEqual([])
  }
  await button('Skip compensation').click()
  await button('Back').click()
  expect(await orders.app.sagas.status({ type: 'orders' }, 'eu/7 & ?#')).toMatchObject({ state: 'parked' })
  await button('Skip compensation').click()
  await dialog.getByRole('button', { name: 'Skip compensation' }).click()
  await expect(skipped).toContainText('skipped')

  orders.service.error = ''
  const retried = await select('us/8')
  await button('Retry now').click()
  await expect(retried).toContainText('failed: unknown address')
  expect(orders.service.refunds).toEqual(['orders/us/8/charge'])
  await expect(page.getByRole('link', { name: 'Show sagas' })).toBeHidden()

  await page.goto(`${orders.dashboard}/workflows?state=unfinished&run=invoices/march`)
  const invoice = page.getByRole('region', { name: 'Run report' })
  await expect(invoice).toContainText('waiting at payment: signal paid, until 2100-01-01')
  await expect(invoice).toContainText('omitted')
  await orders.app.transaction(tx => tx.signal(Invoice, 'march', 'paid'))
  await expect(invoice).toContainText('completed')

  const cancelled = await select('later')
  await button('Cancel saga').click()
  await dialog.getByLabel('Reason').fill('ordered twice')
  await dialog.getByRole('button', { name: 'Cancel saga' }).click()
  await expect(cancelled).toContainText('cancelled: ordered twice')
  await page.getByRole('link', { name: 'Data', exact: true }).click()
  await page.getByRole('region', { name: 'Runs' }).getByRole('link', { name: 'orders' }).click()
  await expect(page.getByRole('region', { name: 'Keys', exact: true })).toContainText(
    'cancelled: ordered twice',
  )
})

test('the notice lists a stuck run that is not parked, and links to its report', async ({ page }) => {
  const send = { call: (): Promise<void> => Promise.reject(new Error('connection refused')) }
  const Mail = saga({ type: 'mails', steps: { send } })
  const site = await startOrders(1, { runs: [Mail] })
  await withDashboard(site, async dashboard => {
    await site.app.transaction(async tx => void (await tx.run(Mail, 'eu/7', {})))
    await page.goto(loginLink(dashboard, site.token, 'viewer'))
    // The button appears after a minute without progress.
    await page.getByRole('button', { name: 'Show sagas' }).click()
    const list = page.getByRole('list', { name: 'Runs without progress' })
    await expect(list).toContainText(/^mails eu\/7 has made no progress for .*send/)
    await list.getByRole('link').click()
    await expect(page.getByRole('region', { name: 'Run report' })).toContainText('connection refused')
    await checkAppearance(page, 'stuck-runs')
  }).finally(site.stop)
})
