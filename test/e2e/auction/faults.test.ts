/** The built auction in three processes behind nginx, with the template's configuration. */
import type { ChildProcess } from 'node:child_process'
import { expect, type Page, test } from '@playwright/test'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { LoadBalancer } from '../../processes/nginx.fixture.ts'
import { ensureServer } from '../../server-package.ts'
import { longTestTimeoutMs } from '../../timeouts.ts'
import { Project, stop } from './project.ts'
import { Relay } from './relay.ts'
import { bid, expectStale, firstLot, offer, signIn, signUp } from './visitor.ts'

const indexes = [0, 1, 2]
const authSecret = crypto.randomUUID()
let base: number
let project: Project
let nginx: LoadBalancer
let processes: ChildProcess[]
/** Between nginx and each process. */
let fronts: Relay[]
let links: { from: number; to: number; port: number; relay: Relay }[]
let ann: Page
let bob: Page

const portOf = (index: number): number => base + 4 + index

function start(index: number): Promise<ChildProcess> {
  const members = Object.fromEntries(indexes.map(at => [`n${at + 1}`, `127.0.0.1:${portOf(at)}`]))
  const outgoing = links.filter(({ from }) => from === index).map(({ to, port }) => [portOf(to), port])
  return project.start(portOf(index), {
    NODE_ENV: 'production',
    NODE_OPTIONS: `--import=${new URL('redirect-ports.ts', import.meta.url)}`,
    REDIRECTED_PORTS: JSON.stringify(Object.fromEntries(outgoing)),
    BETTER_AUTH_SECRET: authSecret,
    BETTER_AUTH_URL: nginx.url,
    // One page bypasses nginx.
    BETTER_AUTH_TRUSTED_ORIGINS: `http://127.0.0.1:${portOf(index)}`,
    DATA: `data/${index}`,
    SYNOD_OPTIONS: JSON.stringify({ name: `n${index + 1}`, members, secret: 'the secret of this test' }),
  })
}

test.describe.configure({ timeout: longTestTimeoutMs })
test.beforeEach(async () => {
  base = await freeBasePort()
  const linkBase = await freeBasePort()
  project = new Project()
  fronts = indexes.map(index => new Relay(base + 1 + index, portOf(index)))
  links = indexes
    .flatMap(from => indexes.filter(to => to !== from).map(to => ({ from, to })))
    .map((link, at) => ({ ...link, port: linkBase + at, relay: new Relay(linkBase + at, portOf(link.to)) }))
  nginx = new LoadBalancer(await ensureServer('nginx'), base, 'library/examples/auction/nginx.conf')
  await project.build()
  processes = await Promise.all(indexes.map(start))
  await nginx.ready()
})
test.afterEach(async ({ browser }) => {
  await Promise.all(browser.contexts().map(context => context.close()))
  for (const relay of [...fronts, ...links.map(({ relay }) => relay)]) relay.close()
  await project.remove()
  await nginx.stop()
})

async function processOf(user: string): Promise<number> {
  let index = -1
  await expect(() => {
    index = fronts.findIndex(front => front.socketOf(user))
    expect(index).not.toBe(-1)
  }).toPass()
  return index
}

/** Records each state of the first lot from now on, as its price, or as `stale`. */
async function record(page: Page): Promise<() => Promise<(number | 'stale')[]>> {
  const states = await page.evaluateHandle<(number | 'stale')[]>(`(() => {
    const states = []
    const note = () => {
      const isLive = document.querySelector('[role=status]')?.textContent === 'Live'
      const state = isLive ? Number(document.querySelector('data').value) : 'stale'
      if (state !== states.at(-1)) states.push(state)
    }
    new MutationObserver(note).observe(document.body, { subtree: true, childList: true, characterData: true })
    note()
    return states
  })()`)
  return () => states.jsonValue()
}

/** Each bid raises the price by 10. A bid that ran twice would be rejected, and show an alert. */
async function expectPrice(price: number, ...pages: readonly Page[]): Promise<void> {
  for (const page of pages) {
    await expect(firstLot(page)).toContainText(`$${price} ${price / 10} bid`, { useInnerText: true })
    await expect(firstLot(page).getByRole('button')).toBeEnabled()
    await expect(page.getByRole('status')).toHaveText('Live')
    await expect(page.getByRole('alert')).toHaveCount(0)
  }
}

async function killBeforeResponse(): Promise<void> {
  const index = await processOf('ann')
  fronts[index]?.socketOf('ann')?.upstream.removeAllListeners('data')
  await bid(ann, 20)
  await expectPrice(20, bob)
  await stop(processes[index], 'SIGKILL')
  await expectPrice(20, ann, bob)
  await bid(bob, 30)
  await expectPrice(30, ann, bob)
  processes[index] = await start(index)
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${portOf(index)}/_synod/readyz`)).ok)
    .toBe(true)
}

/** `pinned` bypasses nginx, so it cannot leave the isolated process. */
async function isolate(index: number, pinned: Page): Promise<void> {
  const broken = links.filter(({ from, to }) => from === index || to === index)
  for (const { relay } of broken) relay.cut()
  await bid(ann, 40)
  await expectStale(pinned)
  await expectPrice(40, ann, bob)
  const states = await record(pinned)
  await pinned.waitForEvent('console', message => message.text().includes('response code: 503'))
  await bid(bob, 50)
  await expectPrice(50, ann, bob)
  expect(await states()).toEqual(['stale'])
  for (const { relay } of broken) relay.heal()
  await expectPrice(50, pinned)
  expect(new Set(await states())).toEqual(new Set(['stale', 50]))
}

/** Ann's next connection is refused, so she sees Bob's bid only after she has signed in again. */
async function revokeSession(): Promise<void> {
  const front = fronts[await processOf('ann')]
  const options = { headers: { Origin: nginx.url }, data: {} }
  await expect(await ann.request.post(`${nginx.url}/api/auth/revoke-sessions`, options)).toBeOK()
  front?.socketOf('ann')?.client.destroy()
  await expect(ann.getByRole('heading', { name: 'Sign up' })).toBeVisible()
  await bid(bob, 60)
  await expectPrice(60, bob)
  await expect(ann.getByRole('listitem')).toHaveCount(0)
  await signIn(ann, 'ann')
  await expectPrice(60, ann)
  await bid(ann, 70)
  await expectPrice(70, ann, bob)
}

/** A process without a quorum cannot read the session. */
async function loseQuorum(): Promise<void> {
  for (const { relay } of links) relay.cut()
  await expectStale(ann)
  const failure = ann.waitForResponse(response => response.url().includes('get-session') && !response.ok())
  await ann.reload()
  await failure
  await expect(ann.getByRole('status')).toHaveText('Connecting to the auction…')
  await expect(ann.getByRole('button', { name: 'Sign up' })).toBeHidden()
  for (const { relay } of links) relay.heal()
  await expectPrice(70, ann)
}

test('[LQ3, LQ6, LQ9, LQ10, LQ11] each bid counts once, and no page shows an old price as current', async ({
  browser,
}) => {
  const seller = await signUp(browser, nginx.url, 'sue')
  await offer(seller, 'Etching')
  await seller.close()
  ann = await signUp(browser, nginx.url, 'ann')
  bob = await signUp(browser, nginx.url, 'bob')
  const histories = [await record(ann), await record(bob)]
  await bid(bob, 10)
  await expectPrice(10, ann, bob)

  await test.step('a process dies between a commit and its response', killBeforeResponse)
  await test.step('a process is cut off from its peers during a bid', async () => {
    const index = await processOf('ann')
    await isolate(index, await signUp(browser, `http://127.0.0.1:${portOf(index)}`, 'dee'))
  })
  await test.step('a session is revoked', revokeSession)

  for (const history of histories) {
    const prices = (await history()).filter(state => state !== 'stale')
    expect(prices).toEqual(prices.toSorted((a, b) => a - b))
    expect(prices.at(-1)).toBe(70)
  }
  await test.step('a page is loaded during an outage', loseQuorum)
})
