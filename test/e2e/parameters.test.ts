/** The search parameters of the pages: what links carry, and what a typed URL may contain. */
import { expect } from '@playwright/test'
import { Receipt } from '../../cluster/src/app/inspection/wallets.fixture.ts'
import { pages } from '../../dashboard/web/app/pages.ts'
import { pageParameters, timeParameters } from '../../dashboard/web/app/parameters.ts'
import { test as withCluster } from './cluster.ts'
import { test } from './wallets.ts'

test('a link carries only what its target needs', async ({ page, site }) => {
  const header = page.getByRole('navigation', { name: 'Pages' })

  await test.step('the pages that show only the present open live after a trace', async () => {
    await page.goto(`${site.dashboard}/traces?win=60000&function=wallets.reward`)
    await page.getByRole('table', { name: 'Requests' }).locator('tbody').getByRole('button').first().click()
    await expect(page).toHaveURL(/\/traces\/\w+\?at=\d+&win=60000&near=\d+$/)
    // A shared URL lacks the history state which says that the trace has selected this time.
    const trace = page.url()
    for (const [name, region] of Object.entries({
      Functions: 'Functions',
      Data: 'Types',
      Workflows: 'Runs',
    })) {
      await page.goto(trace)
      await header.getByRole('link', { name }).click()
      await expect(page.getByRole('region', { name: region, exact: true })).toBeVisible()
      await expect(page).toHaveURL(new RegExp(`/${name.toLowerCase()}\\?win=60000(&type=wallets)?$`))
    }
  })

  await test.step('a run on a later page of Data opens beside the first page of runs', async () => {
    await site.app.run(Receipt, 'acme/bob')
    await page.goto(`${site.dashboard}/data?type=receipts&after=acme/ann&key=acme/bob`)
    await page.getByRole('region', { name: 'Details' }).getByRole('link').click()
    await expect(page).toHaveURL(/\/workflows\?run=receipts%2Facme%2Fbob$/)
    await expect(page.getByRole('table', { name: 'Runs' })).toContainText('acme/ann')
  })
})

withCluster('a key in the URL keeps its text', async ({ page }) => {
  for (const key of [
    '1e3',
    '1.0',
    '-0',
    'true',
    'null',
    '"a"',
    '{"a": 1}',
    '9007199254740993',
    'a+b c,%41',
  ]) {
    await page.goto(`/data?${new URLSearchParams({ keyspace: 'kv', key })}`)
    await expect(page.getByRole('region', { name: 'Details' }).getByRole('heading')).toHaveText(`kv ${key}`)
    expect(new URL(page.url()).searchParams.get('key')).toBe(key)
  }
})

withCluster('no URL crashes a page', async ({ page }) => {
  withCluster.slow()
  const queries = (names: readonly string[], values: readonly string[]): string[] =>
    values.map(value => `?${names.map(name => `${name}=${value}`).join('&')}`)
  const urls = [
    ...pages.flatMap(({ path, to }) =>
      [
        ...queries(Object.keys(pageParameters[to]), ['1', 'constructor', '[{}]%E0']),
        ...queries(Object.keys(timeParameters), ['x', '1e300', '0']),
        '?from=0&to=8e15',
      ].map(query => path + query),
    ),
    ...['/nodes/', '/groups/', '/groups/kv.0/', '/faults/', '/traces/'].map(path => `${path}constructor`),
    '/nodes?tab=actors&actor=constructor&find=1',
    '/nodes/n1?range=1',
    '/traces?sort=newest&cursors=1,x&page=0',
    '/lab#commit@1/constructor/constructor',
    '/lab#commit@1/3pc/late/99.-1',
  ]
  await page.goto('/')
  for (const url of new Set(urls)) {
    // The router follows the history, which is much faster than loading the page.
    await page.evaluate(`history.pushState(null, '', ${JSON.stringify(url)})`)
    const main = page.getByRole('main')
    await expect(main.getByRole('heading').first(), url).toBeAttached()
    await expect(main.getByText(/^Loading/), url).toHaveCount(0)
    await expect(page.getByText('Something went wrong'), url).toHaveCount(0)
  }
})
