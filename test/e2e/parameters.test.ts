/** The search parameters of the pages: what links carry, and what a typed URL may contain. */
import { expect, type Page } from '@playwright/test'
import { pages } from '../../dashboard/web/app/pages.ts'
import { pageParameters, timeParameters } from '../../dashboard/web/app/parameters.ts'
import { Receipt } from '../../library/src/data/inspection/wallets.fixture.ts'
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

/** Sets all parameters of each of these pages to values of the wrong type or size. */
function oddUrls(paths: readonly string[]): string[] {
  const queries = (declaration: object, values: readonly string[]): string[] =>
    values.map(value =>
      Object.keys(declaration)
        .map(name => `${name}=${value}`)
        .join('&'),
    )
  return pages
    .filter(({ path }) => paths.includes(path))
    .flatMap(({ path, to }) =>
      [
        ...queries(pageParameters[to], ['1', 'constructor', '[{}]%E0']),
        ...queries(timeParameters, ['x', '1e300', '0']),
        'from=0&to=1e14',
      ].map(query => `${path}?${query}`),
    )
}

async function expectNoCrash(page: Page, urls: readonly string[]): Promise<void> {
  for (const url of new Set(urls)) {
    // Within a page, the router follows the history, which is much faster than a reload.
    const target = new URL(url, page.url())
    if (target.pathname !== new URL(page.url()).pathname || target.hash !== '') {
      await page.goto(target.href)
      await page.waitForLoadState('networkidle')
    } else
      await page.evaluate(
        `history.pushState(null, '', ${JSON.stringify(url)}), new Promise(requestAnimationFrame)`,
      )
    await expect(page.getByRole('main').getByText(/^Loading/), url).toHaveCount(0)
    expect.soft(await page.getByText('Something went wrong').count(), url).toBe(0)
  }
}

test('no URL crashes a page of an application', async ({ page, site: _ }) => {
  await expectNoCrash(page, oddUrls(['/data', '/functions', '/workflows']))
})

withCluster('no URL crashes a page of a cluster', async ({ page }) => {
  withCluster.slow()
  await page.goto('/')
  await expectNoCrash(page, [
    ...oddUrls(['/', '/score', '/incidents', '/groups', '/faults', '/traces', '/nodes']),
    '/nodes?tab=actors&actor=constructor&find=1',
    '/nodes/n1?range=1',
    '/traces?sort=newest&cursors=1,x&page=0',
    ...['/nodes/', '/groups/', '/groups/kv.0/', '/faults/', '/traces/'].map(path => `${path}constructor`),
    '/lab#commit@1/constructor/constructor',
    '/lab#commit@1/3pc/late/99.-1',
  ])
})
