/** The Data page, for an application and for a standalone cluster. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, type Locator, type Page } from '@playwright/test'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { pages } from '../../dashboard/web/app/pages.ts'
import { User } from '../../library/src/data/inspection/users.fixture.ts'
import { Note, Wallet } from '../../library/src/data/inspection/wallets.fixture.ts'
import { checkAppearance } from './appearance.ts'
import { test as withCluster } from './cluster.ts'
import { test } from './wallets.ts'

const oddText = '<img src="data:,"> &%2F#?\u202e\u009b\u001b'
const escaped = '&%2F#?\\u202e\\u009b\\u001b'

function partsOf(page: Page) {
  const region = (name: string): Locator => page.getByRole('region', { name, exact: true })
  return {
    keys: region('Keys').locator('tbody tr'),
    entries: region('Collections').getByRole('listitem'),
    details: region('Details'),
    open: (name: string) => page.getByRole('link', { name, exact: true }).click(),
    async find(prefix: string) {
      await page.getByLabel('Key prefix').fill(prefix)
      await page.keyboard.press('Enter')
    },
  }
}

test('a viewer finds an actor, and pages through its collection', async ({ page, site }) => {
  const { keys, entries, details, open, find } = partsOf(page)

  await test.step('the server knows the URL of every page', async () => {
    for (const { path } of pages) await expect(await page.request.get(site.dashboard + path)).toBeOK()
  })

  await test.step('all actors are counted and listed', async () => {
    await open('Data')
    await expect(page.getByRole('link', { name: 'wallets 300' })).toBeVisible()
    await expect(page.getByRole('columnheader')).toHaveText(['key', 'balance', 'ledger'])
    await expect(keys.first()).toHaveText(/^acme\/ann\d+45 entries$/)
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

  await test.step('a long value has no scroll box of its own', async () => {
    const previous = page.url()
    await site.app.get(Note, 'long').write(Array.from({ length: 40 }, (_, at) => at) as never)
    await page.goto(`${site.dashboard}/data?type=notes&key=long`)
    const value = details.locator('pre', { hasText: '39' }).first()
    expect(await value.evaluate(box => box.scrollHeight - box.clientHeight)).toBe(0)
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
    await page.goto(`${site.dashboard}/data`)
    await expect(page).toHaveURL(/\/data\?type=wallets$/)
    await page.goto(`${site.dashboard}/data?type=notes&key=missing`)
    await expect(details).toContainText('This actor is not stored.')
    expect((await fetch(`${site.dashboard}/api/views/storedActor?type=notes&key=7`)).status).toBe(401)
  })
})

test('a viewer finds actors by an index, with the keyboard', async ({ page, site }) => {
  const { keys, details, open } = partsOf(page)
  const region = page.getByRole('region', { name: 'Keys', exact: true })
  const index = page.getByRole('combobox', { name: 'Find by' })
  const search = async (name: string, value: string) => {
    await index.selectOption(name)
    await page.getByLabel('Index value').fill(value)
    await page.keyboard.press('Enter')
  }
  await Promise.all(
    Array.from({ length: 60 }, (_, at) =>
      site.app
        .get(User, `user-${100 + at}`)
        .create({ email: `u${at}@example.com`, team: 'red', code: at === 0 ? '7' : at }),
    ),
  )
  await page.goto(`${site.dashboard}/data?type=users`)

  await test.step('the keyboard selects an index, searches, and opens the match', async () => {
    await expect(index.getByRole('option')).toHaveText(['key prefix', 'email', 'code', 'team', 'tag'])
    await index.focus()
    for (const key of ['ArrowDown', 'Tab']) await page.keyboard.press(key)
    await expect(region).toContainText('Unique index on the result of a function.')
    await page.keyboard.type('u7@example.com\n')
    await expect(region.getByRole('status')).toHaveText('1 match for "u7@example.com"')
    await expect(keys.getByRole('cell', { name: 'u7@example.com' })).toBeVisible()
    await expect(page.getByRole('columnheader', { name: 'team' })).toBeVisible()
    for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key)
    await expect(details).toContainText('users user-107')
    await checkAppearance(page, 'data-index')
  })

  await test.step('the URL holds the value with its quotes, and the page', async () => {
    await search('code', '7')
    await expect(keys).toHaveText([/^user-107/, /^user-100/])
    await search('code', '"7"')
    await page.reload()
    await expect(keys).toHaveText([/^user-100/])
    await search('team', '["red"]')
    await open('Next keys')
    await page.reload()
    await expect(keys).toHaveCount(10)
    await expect(index).toHaveValue('team')
  })

  await test.step('an error and an incomplete result are alerts', async () => {
    await page.goto(`${site.dashboard}/data?type=users&index=mail&value=a`)
    await expect(region.getByRole('alert')).toContainText('defined indexes: email, code, team, tag')
    const where = ['--url', site.url, '--token', site.token]
    for (const args of [
      ['app', 'drop-constraint', 'users', 'email'],
      ['kv', 'put', 'newer/users', '{"state":{},"form":2}', '--keyspace', 'app'],
    ])
      await promisify(execFile)(process.execPath, [clusterProgram, ...args, ...where])
    await search('email', 'nobody@example.com')
    await expect(region.getByRole('alert')).toContainText(/incomplete.*newer: .*version 2/)
    await expect(region.getByRole('status')).toContainText('No readable matches')
    await checkAppearance(page, 'data-incomplete')
  })
})

withCluster('the Data page shows the keyspaces of a cluster', async ({ page, cluster }) => {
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
    await expect(page.getByRole('columnheader', { name: 'oddText' })).toBeVisible()
    for (const text of [`"key": "${key}"`, escaped, '"none": null']) await expect(details).toContainText(text)
  }
  await checkAppearance(page, 'data-keyspace')
})

withCluster('the Data page finds an order by the ID that its trace shows', async ({ page }) => {
  const { keys, find } = partsOf(page)
  await page.goto('/traces')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).click()
  const title = await page.getByRole('heading', { level: 1, name: /^Checkout of order/ }).textContent()
  await page.goto('/data?keyspace=orders')
  const id = title?.split(' ')[3] ?? ''
  await find(id)
  await expect(page).toHaveURL(/prefix=/)
  await expect(keys.getByRole('link')).toHaveText([id])
})
