/** The lab: as a page of the dashboard, and as a file that is opened without a server and without a network. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import AxeBuilder from '@axe-core/playwright'
import { test as alone, expect, type Page } from '@playwright/test'
import { commit } from '../../cli/src/lab/commit.ts'
import { isolation } from '../../cli/src/lab/isolation.ts'
import { judge } from '../../cli/src/lab/verdict.ts'
import { test } from './cluster.ts'

const program = join(import.meta.dirname, '..', '..', 'cli', 'src', 'main.ts')
const folder = mkdtempSync(join(tmpdir(), 'synod-lab-'))
const file = join(folder, 'lab.html')
const url = pathToFileURL(file).href
/** For a page that looks at 100,000 situations, one cell of its tables after the other. */
const long = { timeout: 300_000 }
const lateLink = '#commit@1/3pc/late/0.0.0.0.0.2.4.6'

alone.describe('the saved file', () => {
  alone.beforeAll(() => void execFileSync(process.execPath, [program, 'lab', '--save', file]))
  alone.afterAll(() => rmSync(folder, { recursive: true }))
  alone.beforeEach(({ context }) => context.setOffline(true))

  alone('it loads nothing, and finds as many situations as Node', async ({ page }) => {
    alone.slow()
    const requests: string[] = []
    page.on('request', request => requests.push(request.url()))
    await page.goto(url)
    const cells = Object.values(commit.protocols).flatMap(({ type }) =>
      Object.values(commit.troubles).map(trouble => judge(commit, type, trouble)),
    )
    for (const { states, isComplete, harm } of cells) {
      if (harm !== undefined)
        await expect(page.getByText(`Counterexample, ${harm.steps} steps`)).toBeVisible(long)
      else if (isComplete) {
        await expect(page.getByText(`in all ${states.toLocaleString('en')} states`)).toBeVisible(long)
      }
    }
    // A slow machine ends the longest search after 10 s.
    await expect(page.getByText(/up to 4 timeouts and 100,000 states|inconclusive: time limit/)).toBeVisible(
      long,
    )
    await expect(page.getByText('up to 4 timeouts', { exact: true })).toBeVisible(long)
    expect(requests.filter(one => !/^(blob|data):/.test(one))).toEqual([url])
  })

  alone('each level of isolation allows what Node found, and leads to its steps', async ({ page }) => {
    await page.goto(`${url}#isolation@1`)
    for (const { title, type } of Object.values(isolation.protocols)) {
      const verdicts = Object.values(isolation.troubles).map(trouble => judge(isolation, type, trouble))
      const cells = page.getByRole('region', { name: title }).getByRole('link')
      const words = verdicts.map(({ harm }) => (harm ? `in ${harm.steps} steps` : 'prevented'))
      await expect(cells).toHaveText(words, long)
      for (const [at, { states }] of verdicts.entries())
        await expect(cells.nth(at)).toHaveAttribute('title', `${states} states`)
    }
    await page
      .getByRole('region', { name: 'Read committed' })
      .getByRole('link', { name: 'in 6 steps' })
      .first()
      .click()
    await expect(page.getByText('There are 10 cups. Ann adds one, and so does Bob.')).toBeVisible()
    for (let step = 2; step <= 6; step++) {
      await page.keyboard.press('ArrowRight')
      await expect(page.getByText(`step ${step}`, { exact: true })).toBeVisible()
    }
    await expect(page.getByText('10 + 1 + 1 = 11.')).toBeVisible()
  })

  alone('without a worker, the page searches itself', async ({ page }) => {
    alone.slow()
    await page.addInitScript(() => Reflect.deleteProperty(globalThis, 'Worker'))
    await page.goto(url)
    await expect(page.getByText('in all 21 states')).toBeVisible(long)
    await expect(page.getByText(/searching|so far/)).toHaveCount(0, long)
  })

  alone(
    'three-phase commit is broken by keyboard, and the end says what would have saved it',
    async ({ page }) => {
      await page.goto(url)
      await page.getByRole('button', { name: 'Counterexample, 9 steps' }).press('Enter')
      await expect(page.getByRole('list', { name: 'Steps' }).getByRole('listitem')).toHaveCount(1)
      for (let step = 2; step <= 9; step++) {
        await page.keyboard.press('ArrowRight')
        await expect(page.getByText(`step ${step}`, { exact: true })).toBeVisible()
      }
      await expect(page.getByText('Partial commit.')).toBeVisible()
      await page.getByRole('button', { name: 'deliver it' }).last().click()
      await expect(page.getByText('Your run, step 9.')).toBeVisible()
      await page.keyboard.press('Escape')
      await expect(page.getByRole('heading', { name: commit.statement })).toBeVisible()
    },
  )

  alone('the reader is the network, and cannot break Paxos', async ({ page }) => {
    await page.goto(`${url}#commit@1/paxos/late`)
    for (const name of [
      /A customer asks the shop/,
      /“prepare” from the shop arrives at the stock/,
      /“prepare” from the shop arrives at the bank/,
      /“yes” from the stock/,
      /“yes” from the bank/,
      /The bank times out/,
      /“promise\?” from the bank arrives at the stock/,
      /“promise” from the stock/,
      /“accept\?” from the bank arrives at the stock/,
      /“accept\?” from the shop arrives at the stock/,
      /“accepted” from the stock arrives at the bank/,
      /“cancelled” from the bank arrives at the shop/,
      /“cancelled” from the bank arrives at the stock/,
    ]) {
      await page.getByRole('button', { name }).click()
    }
    await expect(page.getByRole('heading', { name: /^You did not break it\./ })).toBeVisible()
    await expect(page.getByText('blocked by a promise')).toBeVisible()
    await expect(page.getByText('Why it held')).toBeVisible()
  })

  alone('a link opens an exact step; on a phone, nothing lies beside the window', async ({ page }) => {
    await page.setViewportSize({ width: 390, height: 844 })
    await page.goto(url + lateLink)
    await expect(page.getByText('step 8', { exact: true })).toBeVisible()
    await widthIsKept(page)
    await page.getByRole('button', { name: 'Other choices' }).click()
    await page.getByRole('button', { name: '“sure” arrives at the stock' }).click()
    await expect(page.getByText('Your run, step 9.')).toBeVisible()
    for (const hash of ['', '#commit@1/time', '#isolation@1', '#locks@1/wait/known/0']) {
      await page.goto(url + hash)
      await expect(page.getByRole('heading', { level: 1 })).toBeVisible()
      await widthIsKept(page)
    }
  })

  for (const colorScheme of ['light', 'dark'] as const) {
    alone(`each view can be read and used by everybody (${colorScheme})`, async ({ browser }) => {
      alone.slow()
      const context = await browser.newContext({ colorScheme, offline: true })
      const page = await context.newPage()
      for (const hash of [
        '',
        lateLink,
        `${lateLink}.8`,
        '#commit@1/time',
        '#replication@1/later/late/0.2.1',
        '#isolation@1/committed/add/0.0',
        '#locks@1',
      ]) {
        await page.goto('about:blank')
        await page.goto(url + hash)
        await expect(page.getByRole('heading', { level: 1 })).toBeVisible()
        const { violations } = await new AxeBuilder({ page })
          .withTags(['wcag2a', 'wcag2aa', 'wcag22aa'])
          .analyze()
        expect(
          violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(', ')}`),
        ).toEqual([])
      }
      await context.close()
    })
  }
})

async function widthIsKept(page: Page): Promise<void> {
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390)
}

test('the page of the dashboard: from the question to an exact step, and the link opens the same', async ({
  page,
}) => {
  await page.goto('/lab')
  await page.getByRole('button', { name: 'Counterexample, 2 steps' }).click()
  await expect(page.getByText('step 1', { exact: true })).toBeVisible()
  for (const _ of [2, 3]) await page.keyboard.press('ArrowRight')
  await expect(page.getByText('The survivors block.')).toBeVisible()
  await page.reload()
  await expect(page.getByText('The survivors block.')).toBeVisible()
  await expect(page.getByRole('link', { name: 'Lab', exact: true })).toHaveAttribute('aria-current', 'page')
})
