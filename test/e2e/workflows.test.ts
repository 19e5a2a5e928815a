/** An operator inspects and repairs the workflows of a real application. */
import { test as base, expect, type Locator, type Page } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { withTracer } from '../../library/src/hosts/join/tracer.fixture.ts'
import { Impossible, job, queue, saga, workflow } from '../../library/src/index.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

const markup = '<img src="data:,"> is not a product'
const service = { searches: 0, refunds: 0, isBroken: true }
const Models = queue({ name: 'models', concurrency: 2, rate: { count: 1, perMs: 700 } })
const Outbox = queue({ name: 'mail', rate: { count: 2, perMs: 3_600_000 } })
const Mail = saga({ type: 'mails', steps: { send: { queue: Outbox, call: () => 'sent' } } })
const Summary = saga({ type: 'summaries', steps: { write: { queue: Models, call: () => 'three findings' } } })

const Report = workflow({
  type: 'reports',
  async run(ctx, { topic }: { topic: string }) {
    const search = (): number => {
      if (++service.searches <= 2) throw new Error('rate limited')
      return 12
    }
    const sources = await ctx.step('search', search, { queue: Models })
    await ctx.sleep(800)
    await Promise.all([1, 2].map(() => ctx.child('summary', Summary, {})))
    await ctx.step('draft', () => ({ words: 840, cover: null }), { queue: Models })
    return { topic, sources, approval: await ctx.receive('approved') }
  },
})

const Purchase = workflow({
  type: 'purchases',
  async run(ctx) {
    const undo = (): void => {
      throw new Impossible(`refund ${++service.refunds} was declined`)
    }
    await ctx.step('charge', () => 'receipt', { undo })
    await ctx.step('ship', () => {
      if (service.isBroken) throw new Impossible(markup)
    })
  },
})

const Import = workflow({
  type: 'imports',
  async run(ctx) {
    await Promise.all(Array.from({ length: 105 }, (_, row) => ctx.step('row', () => row)))
    await ctx.receive('more')
  },
})

const exporter = { isBroken: true, finish: Promise.withResolvers<void>() }
const Export = job({
  type: 'exports',
  async run({ isSlow }: { isSlow?: boolean }, { progress }) {
    if (exporter.isBroken) throw new Impossible('the bucket does not exist')
    if (!isSlow) return
    progress({ percent: 40 })
    await exporter.finish.promise
  },
})

const Delivery = workflow({
  type: 'deliveries',
  async run(ctx) {
    await ctx.step('pack', () => 'packed')
    await ctx.sleep(2_500)
    await ctx.child('summary', Summary, {})
    await ctx.step('ship', () => 'shipped')
  },
})

const bug = (): Promise<never> => Promise.reject(new TypeError('a bug'))
const Broken = workflow({
  type: 'broken',
  async run(ctx, { place }: { place: 'function' | 'cleanup' | 'undo' }) {
    const undo = place === 'undo' ? bug : () => undefined
    await ctx.step('charge', () => 'receipt', { undo, undoOptions: { backoff: { initialMs: 3_600_000 } } })
    if (place === 'function') await bug()
    await ctx.receive('never').finally(() => place === 'cleanup' && bug())
  },
})

const test = base.extend<{ site: Awaited<ReturnType<typeof startOrders>> & { dashboard: string } }>({
  site: [
    async ({ page }, use) => {
      const errors: Error[] = []
      page.on('pageerror', error => errors.push(error))
      const site = await startOrders(1, {
        runs: [Mail, Summary, Report, Purchase, Import, Export, Delivery, Broken],
      })
      await withDashboard(site, dashboard => use({ ...site, dashboard })).finally(site.stop)
      expect(errors).toEqual([])
    },
    { timeout: 300_000 },
  ],
})

function partsOf(page: Page, site: { readonly dashboard: string; readonly token: string }) {
  const list = page.getByRole('region', { name: 'Runs' })
  const rows = list.locator('tbody tr')
  const report = page.getByRole('region', { name: 'Run report' })
  const steps = report.getByRole('listitem')
  const dialog = page.getByRole('alertdialog')
  const button = (name: string): Locator => report.getByRole('button', { name })
  const link = (name: string): Locator => page.getByRole('link', { name, exact: true })
  const cells = (name: string): Locator =>
    page.getByRole('table', { name: 'Queues' }).getByRole('row', { name }).getByRole('cell')
  const find = async (text: string): Promise<void> => {
    await list.getByLabel('Type, or type/key').fill(text)
    await page.keyboard.press('Enter')
  }
  const confirm = async (name: string): Promise<void> => {
    await button(name).click()
    await dialog.getByRole('button', { name }).click()
  }
  const enter = async (role: 'viewer' | 'operator'): Promise<void> => {
    await page.goto(loginLink(site.dashboard, site.token, role))
    await link('Workflows').click()
  }
  return { list, rows, report, steps, dialog, button, link, cells, find, confirm, enter }
}

test('the Workflows page shows queues and runs, and an operator repairs runs', async ({ page, site }) => {
  const { app } = site
  const { list, rows, report, steps, dialog, button, link, cells, find, confirm, enter } = partsOf(page, site)

  await test.step('a viewer sees queues, and pages through runs and a history', async () => {
    await enter('viewer')
    await expect(cells('mail').nth(3)).toHaveText('0')
    await Promise.all(
      Array.from({ length: 52 }, (_, at) => app.transaction(tx => tx.run(Mail, String(at), {}))),
    )
    await app.transaction(tx => tx.run(Import, '7', {}))
    await expect(cells('mail').nth(3)).toHaveText('50')
    await expect(cells('mail').nth(1)).toContainText('rate')
    await expect(cells('mail').nth(8)).toHaveText(/[1-9].*\/s/)
    await find('mails')
    await expect(rows.filter({ hasText: 'mails' })).toHaveCount(50)
    await link('Older runs').click()
    await expect(rows).toHaveCount(2)
    await list.getByLabel('Time range').click()
    await page.getByRole('option', { name: 'the last hour' }).click()
    await list.getByRole('button', { name: 'completed 2' }).click()
    await expect(rows).toHaveText([/completed/, /completed/])
    await find('imports/8')
    await expect(report).toContainText('there is no run imports 8')
    await find('imports/7')
    await expect(report).toContainText('6 to 105 of 105')
    await link('Earlier').click()
    await expect(report).toContainText('1 to 100 of 105')
    for (const name of ['Cancel workflow', 'Send signal']) await expect(button(name)).toBeDisabled()
    await expect(page.getByRole('button', { name: 'Pause: mail' })).toBeDisabled()
  })

  await test.step('cancel and signal', async () => {
    await enter('operator')
    await find('imports/7')
    await confirm('Cancel workflow')
    await expect(report).toContainText('cancelled: it was cancelled')
    await find('')
    await app.transaction(tx => tx.run(Report, 'q4', { topic: 'battery prices' }))
    await list.getByRole('link', { name: 'reports q4' }).click()
    await expect(report).toContainText('signal approved')
    await button('Send signal').click()
    await expect(dialog.getByLabel('Name')).toHaveValue('approved')
    await dialog.getByLabel('Value').fill('ada')
    await dialog.getByRole('button', { name: 'Send signal' }).click()
    await expect(dialog).toContainText('not valid JSON')
    await dialog.getByLabel('Value').fill('{"by":"ada"}')
    await dialog.getByRole('button', { name: 'Send signal' }).click()
    await expect(report).toContainText('"approval":{"by":"ada"}')
  })

  await test.step('the time chart, children and traces', async () => {
    await expect(steps.first().getByRole('img')).toHaveAccessibleName(
      /failed attempt.*failed attempt.*\d attempt/,
    )
    await checkAppearance(page, 'workflows')
    await button('draft').click()
    await expect(report).toContainText('"cover":null')
    await link('open child').first().click()
    await button('write').click()
    await expect(report).toContainText('three findings')
    await report.getByRole('link', { name: 'reports q4' }).click()
    await expect(button('draft')).toBeVisible()
    await link('Find traces').click()
    await expect(page.getByRole('table', { name: 'Requests' })).toContainText('reports.draft q4')
    await expect(page.getByRole('table', { name: 'Requests' })).not.toContainText('mails')
    await page.goBack()
  })

  await test.step('errors stay text; retry, skip and restart', async () => {
    await app.transaction(tx => tx.run(Purchase, 'eu/7 & ?#', {}))
    await list.getByRole('link', { name: 'eu/7 & ?#' }).click()
    await expect(report).toContainText('refund 1 was declined')
    await expect(page.getByText('1 workflow is parked')).toBeVisible()
    await button('ship').click()
    await expect(steps.filter({ hasText: markup })).toContainText('workflows.test.ts:')
    await expect(page.locator('main img')).toHaveCount(0)
    await button('Retry now').click()
    await expect(report).toContainText('refund 2 was declined')
    await expect(steps.filter({ hasText: 'undo charge#1' }).getByRole('img')).toHaveAccessibleName(
      /failed attempt.*failed attempt/,
    )
    await confirm('Skip compensation')
    service.isBroken = false
    await button('Restart').click()
    await dialog.getByLabel('Steps to repeat').fill('ship\nunknown')
    await checkAppearance(page, 'workflows-restart')
    await dialog.getByRole('button', { name: 'Restart' }).click()
    await expect(page.locator('body')).toContainText('0 operations named unknown')
    await confirm('Restart')
    await expect(report).toContainText('completed')
    expect(await app.sagas.status(Purchase, 'eu/7 & ?#')).toMatchObject({ state: 'completed', restarts: 1 })
  })

  await test.step('pause, limit, drain and resume a queue', async () => {
    const command = (name: string): Promise<void> =>
      page.getByRole('button', { name: `${name}: mail` }).click()
    await command('Pause')
    await expect(cells('mail').nth(1)).toHaveText(/^paused/)
    await command('Limits')
    await dialog.getByLabel('Steps at once').fill('3')
    await checkAppearance(page, 'workflows-limits')
    await dialog.getByRole('button', { name: 'Save' }).click()
    await expect(cells('mail').nth(2)).toHaveText(/^3 at once \(override\), 2 per [^(]+$/)
    await command('Drain')
    await expect(dialog).toContainText('50 steps are waiting')
    await dialog.getByRole('button', { name: 'Drain' }).click()
    await expect(cells('mail').last()).toContainText('50 runs cancelled')
    await command('Limits')
    await dialog.getByRole('button', { name: 'Remove overrides' }).click()
    await command('Resume')
    await expect(cells('mail').nth(1)).toHaveText('active')
    await expect(cells('mail').nth(2)).not.toContainText('override')
  })
})

test('[WF20, SG15] an operator ends a run, wherever its bug is', async ({ page, site }) => {
  const { report, button, find, confirm, enter } = partsOf(page, site)
  await enter('operator')
  for (const [place, state, remedy] of [
    ['function', 'parked at run', undefined],
    ['cleanup', 'signal never', 'Cancel without cleanup'],
    ['undo', 'signal never', 'Skip compensation'],
  ] as const) {
    await site.app.start(Broken, { place }, { key: place })
    await find(`broken/${place}`)
    await expect(report).toContainText(new RegExp(`broken ${place}.*${state}`))
    await confirm('Cancel workflow')
    if (remedy !== undefined) {
      await expect(report).toContainText('a bug')
      await expect(button('Cancel workflow')).toHaveCount(0)
      await checkAppearance(page, `workflows-${place}`)
      await confirm(remedy)
    }
    await expect(report).toContainText('cancelled: it was cancelled')
    await expect(button('Restart')).toBeVisible()
  }
})

test('an operator finds, repairs and traces runs', async ({ page, site }) => {
  const { app } = site
  const { list, rows, report, dialog, button, link, find, enter } = partsOf(page, site)
  await enter('operator')

  await test.step('search by prefix, and bulk commands', async () => {
    const bulk = async (name: string): Promise<void> => {
      await list.getByRole('button', { name: `${name} selected` }).click()
      await dialog.getByRole('button', { name: `${name} runs` }).click()
    }
    const keys = ['other', ...Array.from({ length: 55 }, (_, at) => `acme/${at}`)]
    await Promise.all(keys.map(key => app.start(Export, {}, { key })))
    for (const key of ['acme/x', 'acme/y']) await app.start(Export, {}, { key, delayMs: 3_600_000 })
    await find('exports')
    await expect(list.getByRole('button', { name: 'failed or cancelled 56' })).toBeVisible()
    await list.getByLabel('Key prefix').fill('acme/')
    await page.keyboard.press('Enter')
    await expect(rows.first()).toContainText(/acme\/0\s*failed/)
    await checkAppearance(page, 'workflows-table')
    await link('Next page').click()
    await expect(rows.filter({ hasText: 'acme/x' })).toContainText('delayed')
    await list.getByLabel('Select exports acme/x').check()
    await bulk('Cancel')
    await expect(list).toContainText('Finished: 1 cancelled, 0 omitted, 0 errors')
    exporter.isBroken = false
    await list.getByLabel('All matching runs').check()
    await bulk('Restart')
    await expect(list).toContainText('Finished: 55 restarted, 2 omitted, 0 errors')
    await expect(list.getByRole('button', { name: 'completed 55' })).toBeVisible()
  })

  await test.step('the progress of a job', async () => {
    await app.start(Export, { isSlow: true }, { key: 'acme/slow' })
    await find('exports/acme/slow')
    await expect(report).toContainText('{"percent":40}')
    await expect(button('Cancel job')).toBeVisible()
    exporter.finish.resolve()
    await link('Close').click()
    await expect(report).toBeHidden()
  })

  await test.step('a trace shows the whole run', async () => {
    await withTracer(async () => (await app.start(Delivery, {}, { key: 'd1' })).result())
    await find('deliveries/d1')
    await link('Open trace').click()
    await expect(page.getByRole('region', { name: 'Trace', exact: true })).toContainText(
      /deliveries.pack.*summaries.write.*deliveries.ship/,
    )
    await checkAppearance(page, 'workflows-trace')
  })

  await test.step('the Data page does not count runs as actors', async () => {
    await link('Data').click()
    await expect(page.getByRole('region', { name: 'Types' })).toContainText('No actors are stored.')
    await expect(list).toContainText('exports 59')
    await checkAppearance(page, 'workflows-data')
  })
})
