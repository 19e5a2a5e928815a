/** Each test runs this application on a new cluster of three processes. Run them with `npm run test:faults`. */
import type { Browser, Page } from '@playwright/test'
import { expect, test } from 'synod/playwright'

test.use({ app: 'server.ts' })

test('a bid survives the loss of the leader', async ({ browser, cluster }) => {
  await offerLot(await signUp(browser, 'sue'))
  const ann = await signUp(browser, 'ann')
  await bid(ann, 10)

  await cluster.kill(await cluster.leader())

  const bob = await signUp(browser, 'bob')
  await expect(bob.getByText('1 bid · highest by ann')).toBeVisible()
  await bid(bob, 20)
  await expect(ann.getByText('2 bids · highest by bob')).toBeVisible()
})

test('bidding continues while the leader is partitioned', async ({ browser, cluster }) => {
  await offerLot(await signUp(browser, 'sue'))
  const ann = await signUp(browser, 'ann')

  await cluster.isolate(await cluster.leader())
  await bid(ann, 10)
  await cluster.heal()

  await bid(ann, 20)
  await expect(ann.getByText('2 bids · highest by ann')).toBeVisible()
  await cluster.verify()
})

/** Each user has a page with its own cookies. */
async function signUp(browser: Browser, name: string): Promise<Page> {
  const page = await browser.newPage()
  await page.goto('/')
  await page.getByLabel('Name').fill(name)
  await page.getByLabel('Email').fill(`${name}@example.com`)
  await page.getByLabel('Password').fill(`the password of ${name}`)
  await page.getByRole('button', { name: 'Sign up' }).click()
  await expect(page.getByRole('status')).toHaveText('Live')
  return page
}

async function offerLot(page: Page): Promise<void> {
  await page.getByLabel('Title').fill('Etching')
  await page.getByLabel('Minutes').fill('60')
  await page.getByRole('button', { name: 'Offer' }).click()
  await expect(page.getByRole('listitem', { name: 'Etching' })).toBeVisible()
}

async function bid(page: Page, amount: number): Promise<void> {
  await page.getByLabel('Your bid').fill(String(amount))
  await page.getByRole('button', { name: 'Bid', exact: true }).click()
  await expect(page.getByText(`$${amount}`, { exact: true })).toBeVisible()
}

test.afterEach(({ browser }) => Promise.all(browser.contexts().map(context => context.close())))
