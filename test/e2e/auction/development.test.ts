/** The auction in one process with Vite, as `npm start` runs it. */
import type { ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AxeBuilder } from '@axe-core/playwright'
import { expect, test } from '@playwright/test'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { root } from '../../processes/cluster.fixture.ts'
import { Project, stop } from './project.ts'
import { bid, changeUser, expectStale, firstLot, offer, signUp } from './visitor.ts'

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

test('the list is paged and filtered, shows a rejection, and is accessible in both themes', async ({
  browser,
}) => {
  // Both names of this machine are trusted origins.
  const page = await signUp(browser, `http://localhost:${port}`, 'ann')
  for (let count = 1; count <= 7; count++) await offer(page, `Print ${count}`)
  await expect(page.getByRole('listitem')).toHaveCount(6)
  await page.getByRole('button', { name: 'Show more' }).click()
  await expect(page.getByRole('listitem')).toHaveCount(7)
  await expect(page.getByRole('button', { name: 'Show more' })).toHaveCount(0)
  await bid(page, 10)
  await expect(page.getByRole('alert')).toHaveText('You cannot bid on your own lot.')
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([])
  }
  await page.getByLabel('Closed lots').check()
  await expect(page.getByText('There are no lots')).toBeVisible()
  await page.getByLabel('Closed lots').uncheck()
  await page.getByRole('button', { name: 'Books' }).click()
  await expect(page.getByText('There are no lots')).toBeVisible()
})

test('the search box finds lots of all categories, and its results are live', async ({ browser }) => {
  const [ann, bob] = [await signUp(browser, url, 'ann'), await signUp(browser, url, 'bob')]
  for (const title of ['Café at night', 'Night watch']) await offer(ann, title)
  await bob.getByRole('searchbox').fill('"CAFE ni')
  await expect(bob.getByRole('listitem').getByRole('heading')).toHaveText(['Café at night'])
  await ann.getByRole('button', { name: 'Music' }).click()
  await offer(ann, 'Nine songs from a cafe')
  await expect(bob.getByRole('listitem')).toHaveCount(2)
  await bid(bob, 10)
  await expect(firstLot(bob).locator('data')).toHaveText('$10')
  await expect(bob.getByText('Open lots in Art: 2.')).toBeVisible()
  expect((await new AxeBuilder({ page: bob }).analyze()).violations).toEqual([])
  await bob.getByRole('searchbox').fill('*')
  await expect(bob.getByText('No lot matches')).toBeVisible()
})

test('Vite does not serve the data folder', async ({ request }) => {
  expect((await request.get(`${url}/@fs${project.folder}/data/auction/node.log`)).status()).toBe(403)
})
