/** Each test runs this application on a new cluster of three processes. Run them with `npm run test:faults`. */
import { readFileSync } from 'node:fs'
import type { Browser, Page } from '@playwright/test'
import { expect, test } from 'synod/playwright'

test.use({ app: 'server.ts' })

for (const role of ['leader', 'follower']) {
  test(`presence and attachments survive the loss of a ${role}`, async ({ browser, cluster }) => {
    const leader = await cluster.leader()
    const lost = cluster.nodes.find(({ id }) => (id === leader) === (role === 'leader'))
    const kept = cluster.nodes.find(node => node.id !== lost?.id)
    const [ann, bob] = [await signUp(browser, 'ann'), await signUp(browser, 'bob')]
    const room = await createRoom(ann)
    await ann.goto(`${lost?.url}/${room}`)
    await bob.goto(`${kept?.url}/${room}`)
    await bob.getByRole('button', { name: 'Join the room' }).click()
    await expect(bob.getByRole('status')).toHaveText('Online: ann')
    await ann.getByLabel('Message', { exact: true }).fill('The minutes')
    await expect(bob.getByText('Typing: ann')).toBeVisible()
    const content = 'Agreed.\n'.repeat(100_000)
    await attach(ann, 'minutes.txt', 'text/plain', content)

    await cluster.kill(lost?.id ?? '')

    await expect(bob.getByRole('status')).toContainText('Only you are online', { timeout: 5_000 })
    expect(await download(bob, 'minutes.txt')).toBe(content)
    await ann.goto(`/${room}`)
    await expect(bob.getByRole('status')).toHaveText('Online: ann')
  })
}

test('an uploaded page or drawing is downloaded, and its script does not run', async ({ browser }) => {
  const ann = await signUp(browser, 'ann')
  await createRoom(ann)
  const script = "<script>localStorage.setItem('hasRun', 'yes')</script>"
  const drawing = `<svg xmlns="http://www.w3.org/2000/svg">${script}</svg>`
  await attach(ann, 'page.html', 'text/html', script)
  await attach(ann, 'drawing.svg', 'image/svg+xml', drawing)
  expect([await download(ann, 'page.html'), await download(ann, 'drawing.svg')]).toEqual([script, drawing])
  await attach(ann, 'false.png', 'image/png', script)
  await ann.goto(String(await ann.getByRole('link', { name: 'false.png' }).getAttribute('href')))
  await ann.goto('/')
  expect(await ann.evaluate("localStorage.getItem('hasRun')")).toBeNull()
})

/** Each user has a page with its own cookies, which are valid on every port of this host. */
async function signUp(browser: Browser, name: string): Promise<Page> {
  const page = await browser.newPage()
  await page.goto('/')
  await page.getByLabel('Name').fill(name)
  await page.getByLabel('Email').fill(`${name}@example.com`)
  await page.getByLabel('Password').fill(`the password of ${name}`)
  await page.getByRole('button', { name: 'Sign up' }).click()
  await expect(page.getByText('Choose a room')).toBeVisible()
  return page
}

async function createRoom(page: Page): Promise<string> {
  await page.getByLabel('New room').fill('Plans')
  await page.getByRole('button', { name: 'Create' }).click()
  await expect(page.getByRole('heading', { name: 'Plans' })).toBeVisible()
  return new URL(page.url()).hash
}

async function attach(page: Page, name: string, mimeType: string, text: string): Promise<void> {
  await page.getByLabel('Attachments').setInputFiles({ name, mimeType, buffer: Buffer.from(text) })
  await page.getByRole('button', { name: 'Send' }).click()
  await expect(page.getByRole('link', { name })).toBeVisible()
  await expect(page.getByRole('button', { name: 'Send' })).toBeEnabled()
}

async function download(page: Page, name: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name }).click()])
  return readFileSync(await file.path(), 'utf8')
}

test.afterEach(({ browser }) => Promise.all(browser.contexts().map(context => context.close())))
