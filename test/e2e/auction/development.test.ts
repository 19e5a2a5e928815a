/** The auction in one process with Vite, as `npm start` runs it. */
import type { ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AxeBuilder } from '@axe-core/playwright'
import { expect, type Page, test } from '@playwright/test'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { root } from '../../processes/cluster.fixture.ts'
import { Project, stop } from './project.ts'
import { bid, changeUser, expectStale, firstLot, offer, signIn, signUp } from './visitor.ts'

const tutorial = readFileSync(join(root, 'docs/tutorial/live-application.md'), 'utf8')
let project: Project
let server: ChildProcess
let port: number
let url: string

test.beforeEach(async () => {
  project = new Project()
  port = await freeBasePort()
  url = `http://127.0.0.1:${port}`
  server = await project.start(port)
})
test.afterEach(async ({ browser }) => {
  await Promise.all(browser.contexts().map(context => context.close()))
  await project.remove()
})

/** Checks the excerpts of a section, saves its files, and applies its diffs. Returns the number of blocks. */
function follow(title: string): number {
  const section = tutorial.split('\n## ').find(text => text.startsWith(`${title}\n`)) ?? ''
  const blocks = [...section.matchAll(/```(\w+)\n\/\/ (from )?(\S+)\n(.*?)```/gs)]
  for (const [, language, isExcerpt, name = '', text = ''] of blocks) {
    const file = join(project.folder, name)
    if (isExcerpt)
      expect(readFileSync(file, 'utf8').replace(/^ +/gm, '')).toContain(text.replace(/^ +/gm, ''))
    else writeFileSync(file, language === 'diff' ? patched(readFileSync(file, 'utf8'), text) : text)
  }
  return blocks.length
}

function patched(source: string, diff: string): string {
  return [...diff.matchAll(/^ (.*\n)\+(.*\n)/gm)].reduce((text, [, context = '', added]) => {
    expect(text).toContain(context)
    return text.replace(context, context + added)
  }, source)
}

test('the tutorial adds a live query, and Vite updates the open page', async ({ browser }) => {
  const [ann, bob] = [await signUp(browser, url, 'ann'), await signUp(browser, url, 'bob')]
  await offer(ann, 'Etching')
  await bid(bob, 10)
  for (const page of [ann, bob]) await expect(firstLot(page).locator('data')).toHaveText('$10')

  await expect(ann.getByText('Open lots in Art: 1. Their highest bids add up to $10.')).toBeVisible()

  let blocks = follow('Follow a bid') + follow('Add a live query')
  await stop(server, 'SIGINT')
  for (const page of [ann, bob]) await expectStale(page)
  // Vite reloads its pages when their server returns.
  await Promise.all([ann.waitForEvent('load'), bob.waitForEvent('load'), project.start(port)])
  for (const page of [ann, bob]) await expect(page.getByRole('status')).toHaveText('Live')

  // A reload would reset this filter.
  await bob.getByLabel('Closed lots').check()
  blocks += follow('Show the result')
  expect(tutorial.match(/```(tsx?|diff)/g)).toHaveLength(blocks)
  await expect(bob.getByText('You are winning: Etching')).toBeVisible()
  await expect(ann.getByText('You are winning: nothing')).toBeVisible()
  await expect(bob.getByLabel('Closed lots')).toBeChecked()

  await (await signUp(browser, url, 'dee')).close()
  await changeUser(ann, 'dee')
  await bid(ann, 20)
  await expect(bob.getByText('You are winning: nothing')).toBeVisible()
})

test('the list is paged and filtered, offers a seller no bid, and is accessible in both themes', async ({
  browser,
}) => {
  // Both names of this machine are trusted origins.
  const page = await signUp(browser, `http://localhost:${port}`, 'ann')
  for (let count = 1; count <= 7; count++) await offer(page, `Print ${count}`)
  await expect(page.getByRole('listitem')).toHaveCount(6)
  await page.getByRole('button', { name: 'Show more' }).click()
  await expect(page.getByRole('listitem')).toHaveCount(7)
  await expect(page.getByRole('button', { name: 'Show more' })).toHaveCount(0)
  await expect(firstLot(page)).toContainText('This is your lot.')
  await expect(page.getByLabel('Your bid')).toHaveCount(0)
  await checkThemes(page, 'list')
  await page.getByLabel('Closed lots').check()
  await expect(page.getByText('There are no lots')).toBeVisible()
  await page.getByLabel('Closed lots').uncheck()
  await page.getByRole('button', { name: 'Books' }).click()
  await expect(page.getByText('There are no lots')).toBeVisible()
})

test('the search box obeys the filters, counts its matches, and stays live while a user types', async ({
  browser,
}) => {
  const [ann, bob] = [await signUp(browser, url, 'ann'), await signUp(browser, url, 'bob')]
  for (const title of ['Café at night', 'Night watch']) await offer(ann, title)
  await bob.evaluate(`new MutationObserver(() => {
    window.wasStale ||= document.querySelector('.stale') !== null
  }).observe(document.body, { subtree: true, childList: true, attributes: true })`)
  await bob.getByRole('searchbox').pressSequentially('"CAFE ni', { delay: 50 })
  await expect(bob.getByRole('listitem').getByRole('heading')).toHaveText(['Café at night'])
  expect(await bob.evaluate('window.wasStale')).toBe(false)
  await bid(bob, 10)
  await expect(firstLot(bob).locator('data')).toHaveText('$10')
  await ann.getByRole('button', { name: 'Music' }).click()
  for (let count = 1; count <= 13; count++) await offer(ann, `Nine songs from a cafe, ${count}`)
  await expect(bob.getByRole('listitem')).toHaveCount(1)
  await bob.getByRole('button', { name: 'Music' }).click()
  await expect(bob.getByText('These are the best 12 of 13 matches.')).toBeVisible()
  await checkThemes(bob, 'search')
  await bob.getByLabel('Closed lots').check()
  await expect(bob.getByText('No closed lot in Music matches')).toBeVisible()
})

test('a waiting bid that fails is reported after its card has left the screen', async ({ browser }) => {
  const [sue, ann, bob] = [
    await signUp(browser, url, 'sue'),
    await signUp(browser, url, 'ann'),
    await signUp(browser, url, 'bob'),
  ]
  await offer(sue, 'Etching')
  const release = Promise.withResolvers<void>()
  await ann.routeWebSocket('**/live', socket => {
    const server = socket.connectToServer()
    socket.onMessage(async text => {
      if (JSON.parse(String(text)).type === 'mutate') await release.promise
      server.send(text)
    })
  })
  await ann.reload()
  await bid(ann, 10)
  await ann.getByRole('button', { name: 'Books' }).click()
  await bid(bob, 20)
  await expect(firstLot(bob).locator('data')).toHaveText('$20')
  release.resolve()
  await expect(ann.getByRole('alert')).toContainText('Your bid of $10: Bid more than $20.')
  await checkThemes(ann, 'failed-bid')
  await ann.getByRole('button', { name: 'Dismiss' }).click()
  await expect(ann.getByRole('alert')).toHaveCount(0)
})

async function newTab(page: Page): Promise<Page> {
  const tab = await page.context().newPage()
  await tab.goto(url)
  await expect(tab.getByRole('status')).toHaveText('Live')
  return tab
}

/** Checks accessibility, and saves a screenshot of each theme in the test's output. */
async function checkThemes(page: Page, name: string): Promise<void> {
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: test.info().outputPath(`${name}-${colorScheme}.png`), fullPage: true })
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([])
  }
}

test('[LQ61] a second tab follows a sign-out and each change of user', async ({ browser }) => {
  const sue = await signUp(browser, url, 'sue')
  await offer(sue, 'Etching')
  await (await signUp(browser, url, 'bob')).close()
  const first = await signUp(browser, url, 'ann')
  const second = await newTab(first)
  const expectBidder = async (name: string, amount: number): Promise<void> => {
    await expect(second.getByRole('button', { name: `Sign out ${name}` })).toBeVisible()
    await bid(second, amount)
    await expect(firstLot(sue)).toContainText(new RegExp(`\\$${amount}.*highest by ${name}`))
  }
  await expectBidder('ann', 10)

  await first.getByRole('button', { name: 'Sign out' }).click()
  await expect(second.getByRole('button', { name: 'Sign up' })).toBeVisible()
  await expect(second.getByText('Etching')).toHaveCount(0)
  await signIn(first, 'bob')
  await expectBidder('bob', 20)

  // As after a social sign-in, the cookie is replaced without the page's code, and a new page loads.
  const data = { email: 'ann@example.com', password: 'the password of ann' }
  await expect(
    await first.request.post(`${url}/api/auth/sign-in/email`, { headers: { Origin: url }, data }),
  ).toBeOK()
  await first.reload()
  await expectBidder('ann', 30)

  // A mutation that directly follows a sign-in has the new user.
  await first.evaluate(`import('/client.ts').then(async ({ authClient, client }) => {
    await authClient.signIn.email({ email: 'bob@example.com', password: 'the password of bob' })
    await client.sell({ title: 'Atlas', category: 'Books', minutes: 60 })
  })`)
  await expect(second.getByText('You offered Atlas')).toBeVisible()
  await expectBidder('bob', 40)
})

test('[LQ61] without followSession, $reconnect in one tab changes the user of the others', async ({
  browser,
}) => {
  const file = join(project.folder, 'web/client.ts')
  writeFileSync(file, readFileSync(file, 'utf8').replace('[followSession(client)]', '[]'))
  const sue = await signUp(browser, url, 'sue')
  await offer(sue, 'Etching')
  await (await signUp(browser, url, 'bob')).close()
  const first = await signUp(browser, url, 'ann')
  const second = await newTab(first)
  await offer(second, 'Sketch')
  await expect(second.getByText('You offered Sketch')).toBeVisible()
  await first.evaluate(`import('/client.ts').then(async ({ authClient, client }) => {
    await authClient.signIn.email({ email: 'bob@example.com', password: 'the password of bob' })
    client.$reconnect()
  })`)
  await expect(second.getByText('You offered Sketch')).toHaveCount(0)
  await expect(second.getByRole('status')).toHaveText('Live')
  await bid(second, 10)
  await expect(firstLot(sue)).toContainText('highest by bob')
})

for (const plugins of ['[followSession(client)]', '[]'])
  test(`[LQ61] the queued mutation of a tab that has never connected does not follow a redirect, with the plugins ${plugins}`, async ({
    browser,
  }) => {
    const file = join(project.folder, 'web/client.ts')
    writeFileSync(file, readFileSync(file, 'utf8').replace('[followSession(client)]', plugins))
    await (await signUp(browser, url, 'bob')).close()
    const first = await signUp(browser, url, 'ann')
    const second = await first.context().newPage()
    let isReachable = false
    await second.routeWebSocket('**/live', socket =>
      isReachable ? socket.connectToServer() : socket.close(),
    )
    await second.goto(url)
    await second.getByText('Sign out ann').waitFor()
    await second.evaluate(`import('/client.ts').then(({ client }) => {
      window.outcome = client.sell({ title: 'Atlas', category: 'Art', minutes: 60 }).catch(error => error.message)
    })`)

    const data = { email: 'bob@example.com', password: 'the password of bob' }
    await first.request.post(`${url}/api/auth/sign-in/email`, { headers: { Origin: url }, data })
    // Playwright lets all pages keep the focus. The plugin detects the change even so.
    if (plugins === '[]') await second.evaluate("dispatchEvent(new Event('blur'))")
    isReachable = true
    const cause =
      plugins === '[]'
        ? 'the tab lost the focus before it had connected'
        : 'the user has changed since the call'
    expect(await second.evaluate('window.outcome')).toBe(`${cause}; no changes were applied`)
  })

test('a page that cannot read its session waits, and does not offer a sign-up', async ({ browser }) => {
  const page = await signUp(browser, url, 'ann')
  let failures = 0
  await page.route('**/api/auth/**', route =>
    ++failures % 2 ? route.abort() : route.fulfill({ status: 502 }),
  )
  await page.getByRole('button', { name: 'Sign out' }).click()
  await expect(page.getByRole('alert')).toHaveText('The auction is unavailable. Try again in a moment.')
  await page.reload()
  await expect.poll(() => failures).toBeGreaterThan(3)
  await expect(page.getByRole('status')).toHaveText('Connecting to the auction…')
  await expect(page.getByRole('button', { name: 'Sign up' })).toBeHidden()
  await page.unrouteAll()
  await expect(page.getByRole('status')).toHaveText('Live')
})

test('users see messages that are written for them, and the lots that they offered or won', async ({
  browser,
}) => {
  test.slow()
  const [ann, bob] = [await signUp(browser, url, 'ann'), await signUp(browser, url, 'bob')]
  await offer(ann, 'Etching', 1)
  for (const amount of [0, 2_000_000]) {
    await bid(bob, amount)
    await expect(bob.getByRole('alert')).toHaveText('Bid whole dollars, from $1 to $1,000,000.')
  }
  await bid(bob, 2_000)
  for (let count = 1; count <= 7; count++) await offer(ann, `Print ${count}`)
  await expect(ann.getByRole('listitem', { name: 'Print 7' })).toHaveCount(0)
  await expect(ann.getByText('You offered Print 7 in Art · no bids')).toBeVisible()
  await ann.getByLabel('Title').fill(' ')
  await ann.getByRole('button', { name: 'Offer' }).click()
  await expect(ann.getByRole('alert')).toHaveText('Enter a title of up to 60 characters.')
  await checkThemes(ann, 'seller')

  await ann.getByRole('button', { name: 'Sign out' }).click()
  for (const [label, value] of Object.entries({
    Name: 'dee',
    Email: 'dee@home',
    Password: 'a long password',
  }))
    await ann.getByLabel(label).fill(value)
  await ann.getByRole('button', { name: 'Sign up' }).click()
  await expect(ann.getByRole('alert')).toHaveText('Enter a complete email address.')

  await expect(bob.getByText('You won Etching in Art · $2000 · Payment failed')).toBeVisible({
    timeout: 120_000,
  })
  await expect(bob.getByRole('listitem', { name: 'Etching' })).toHaveCount(0)
  await checkThemes(bob, 'winner')
})

test('Vite does not serve the data folder', async ({ request }) => {
  expect((await request.get(`${url}/@fs${project.folder}/data/auction/node.log`)).status()).toBe(403)
})
