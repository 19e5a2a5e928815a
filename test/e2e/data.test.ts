/** The Data page, for an application and for a standalone cluster. */
import { expect, type Locator, type Page } from '@playwright/test'
import { Note, Wallet } from '../../cluster/src/app/inspection/wallets.fixture.ts'
import { pages } from '../../dashboard/web/app/pages.ts'
import { checkAppearance } from './appearance.ts'
import { test as withCluster } from './cluster.ts'
import { test } from './wallets.ts'

const oddText = '<img src="data:,"> &%2F#?\u202e\u009b\u001b'
const escaped = '&%2F#?\\u202e\\u009b\\u001b'

function partsOf(page: Page) {
  const region = (name: string): Locator => page.getByRole('region', { name, exact: true })
  return {
    keys: region('Keys').getByRole('listitem'),
    entries: region('Collections').getByRole('listitem'),
    details: region('Details'),
    open: (name: string) => page.getByRole('link', { name, exact: true }).click(),
    async find(prefix: string) {
      await page.getByLabel('Key prefix').fill(prefix)
      await page.keyboard.press('Enter')
    },
  }
}

test('[DB19, DB20] a viewer finds an actor, and pages through its collection', async ({ page, site }) => {
  const { keys, entries, details, open, find } = partsOf(page)

  await test.step('the server knows the URL of every page', async () => {
    for (const { path } of pages) await expect(await page.request.get(site.dashboard + path)).toBeOK()
  })

  await test.step('all actors are counted and listed', async () => {
    await open('Actors')
    await expect(page.getByRole('row', { name: 'wallets' })).toContainText('300')
    await open('Data')
    for (const last of [148, 198, 248, 298, 348]) {
      await expect(keys.last()).toContainText(`user-${last}`)
      await open('Next keys')
    }
    await expect(keys.last()).toContainText('user-398')
    await expect(page.getByText('Next keys')).toBeHidden()
    await find('nobody')
    await expect(page.getByText('No matching keys.')).toBeVisible()
    await find('acme/user-20')
    await expect(keys).toHaveCount(10)
  })

  await test.step('the search opens an actor, and the URL holds the page of its collection', async () => {
    await page.getByRole('heading', { name: 'Types' }).click()
    await page.keyboard.press('/')
    await page.getByRole('combobox', { name: 'Search' }).fill('wallets/acme/an')
    await page.getByRole('option', { name: 'wallets/acme/ann' }).click()
    for (const text of ['"balance"', 'points: 120', 'remind is due', '0 6 1 1 *', 'ledger (45 entries)'])
      await expect(details).toContainText(text)
    await expect(entries.first()).toHaveText(/^44 /)
    await checkAppearance(page, 'data')
    await open('Older entries')
    await expect(entries.first()).toHaveText(/^24 /)
    await page.reload()
    await open('Older entries')
    await expect(entries).toHaveCount(5)
  })

  await test.step('dates and bigints are shown as tags', async () => {
    await site.app.get(Note, 'typed').write([new Date(0), 7n] as never)
    const previous = page.url()
    await page.goto(`${site.dashboard}/data?type=notes&key=typed`)
    for (const text of ['"$date": "1970-01-01T00:00:00.000Z"', '"$bigint": "7"'])
      await expect(details).toContainText(text)
    await page.goto(previous)
  })

  await test.step('stored text stays text, and large values are truncated', async () => {
    await site.app.get(Wallet, oddText).deposit({ amount: 1, note: oddText + 'x'.repeat(5_000) })
    await site.app.get(Note, '-7').write(oddText + 'x'.repeat(500_000))
    await keys.filter({ hasText: escaped }).click()
    await page.reload()
    await expect(entries).toContainText(escaped)
    await expect(details).toContainText('Long entries are truncated')
    expect(await page.locator('main').textContent()).not.toMatch(/[\u202e\u009b]/)
    await expect(page.locator('main img')).toHaveCount(0)
    await checkAppearance(page, 'data-text')
    await page.goto(`${site.dashboard}/data?type=notes&key=-7`)
    await expect(details).toContainText('/_synod -- notes -7')
    await expect(details).toContainText(escaped)
    expect((await details.textContent())?.length).toBeLessThan(70_000)
    await page.goto(`${site.dashboard}/actors?actor=missing/notes`)
    await expect(details).toContainText('This actor is not stored.')
    expect((await fetch(`${site.dashboard}/api/views/storedActor?type=notes&key=7`)).status).toBe(401)
  })
})

withCluster('[DB19] the Data page shows the keyspaces of a cluster', async ({ page, cluster }) => {
  const { keys, details, open, find } = partsOf(page)
  const operations = ['..', '1e3'].map(key => ({
    op: 'put',
    keyspace: 'kv',
    key,
    value: { key, oddText, none: null },
  }))
  await cluster.run('tx', JSON.stringify(operations))
  await page.goto('/data')
  await open('kv')
  for (const { key } of operations) {
    await find(key)
    await keys.filter({ hasText: key }).click()
    await page.reload()
    await expect(keys).toHaveCount(1)
    for (const text of [`"key": "${key}"`, escaped, '"none": null']) await expect(details).toContainText(text)
  }
  await checkAppearance(page, 'data-keyspace')
})
