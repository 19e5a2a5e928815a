/** The traces of an application's calls, from a member and a `connect` client, while every disk is slow. */
import { join } from 'node:path'
import { expect, type Page } from '@playwright/test'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { connect } from '../../library/src/index.ts'
import { type CallName, callsOf, Lot, runsOf } from './application-traces.fixture.ts'
import { type Cluster, test } from './cluster.ts'

test.use({ app: join(import.meta.dirname, 'application-traces.fixture.ts'), reuseCluster: false })

const delayMs = 300

/** Resolves to `ok`, or to the error of the call. */
type Call = (name: CallName) => Promise<string>

async function withCalls(cluster: Cluster, host: string, use: (call: Call) => Promise<void>): Promise<void> {
  if (host === 'member') return use(async name => (await fetch(`${cluster.url}/${name}`)).text())
  const { nodes = [], adminToken: token = '' } = readRunning(cluster.data) ?? {}
  const runs = runsOf(host)
  const app = await connect({
    urls: nodes.map(({ url }) => url),
    token,
    actors: [Lot],
    runs,
    deadlineMs: 60_000,
  })
  const calls = callsOf(app, host, runs)
  await use(name => calls[name]().then(() => 'ok', String)).finally(() =>
    calls.close().then(() => app.close()),
  )
}

/** Opens the newest call of a function with this title, and not one of a client's requests. */
async function openTrace(page: Page, name: string, title = name): Promise<void> {
  await page.goto(`/traces?${new URLSearchParams({ function: name, sort: 'newest' })}`)
  const rows = page.getByRole('row').filter({ hasText: title, hasNotText: /\((read|commit)\)/ })
  await rows.first().click()
  await expect(page.getByRole('heading', { level: 1 })).toContainText(title)
}

async function diskMs(page: Page): Promise<number> {
  const rows = page.getByRole('region', { name: /^Latency breakdown/ }).getByRole('row', { name: /^disk/ })
  const [, value = 0, unit] = /([\d.]+)\s(m?s)/.exec((await rows.allTextContents()).join()) ?? []
  return Number(value) * (unit === 's' ? 1_000 : 1)
}

for (const host of ['member', 'client']) {
  test(`the traces of a ${host} show its disk time, changes and errors`, async ({ page, cluster }) => {
    test.setTimeout(600_000)
    const bid = `${host}Bid`
    const cases: readonly (readonly [call: CallName, name: string, title?: string])[] = [
      ['method', 'lots.raise'],
      ['transaction', `${host} transaction`],
      ['once', `${host} once`],
      ['job', `${host}-mails`, `${host}-mails.${host === 'member' ? 'run' : 'charge'}`],
      ['workflow', `${host}-payments`, `${host}-payments.settle`],
      ['mutation', bid],
    ]
    const expectSlowDisk = async (name: string, title?: string) => {
      await openTrace(page, name, title)
      await expect.poll(() => diskMs(page), name).toBeGreaterThanOrEqual(delayMs)
    }
    await withCalls(cluster, host, async call => {
      expect(await call('firstBid')).toBe('ok')
      await Promise.all(cluster.nodes.map(({ id }) => cluster.run('fault', 'slow-disk', id, `${delayMs}`)))

      expect(await call('shared')).toBe('ok')
      for (const name of ['a', 'b', 'c']) {
        await expectSlowDisk(`${host} shared ${name}`)
        await expect(page.getByRole('region', { name: 'Trace' })).toContainText('3 calls shared its commit')
      }
      for (const [kind, name, title] of cases) {
        expect(await call(kind)).toBe('ok')
        await expectSlowDisk(name, title)
      }

      const changed = page.getByRole('region', { name: 'Changes' }).getByRole('listitem')
      await expect(changed.first()).toHaveText(`lots ${host}-lotprice 10 → 20`)
      await expect(changed.last()).toContainText(/synod\.once.*internal$/)
      await changed.first().getByRole('link').click()
      await expect(page).toHaveURL(new RegExp(`/data\\?.*type=lots&key=${host}-lot`))
      await expect(page.getByText('"price": 20')).toBeVisible()

      expect(await call('fail')).toContain('RangeError')
      await openTrace(page, 'lots.fail')
      await expect(
        page.getByText('RangeError: no provider accepts password=[redacted]').first(),
      ).toBeVisible()

      expect(await call('lowBid')).toContain('Bid more than $20.')
      await expect(async () => {
        await openTrace(page, bid)
        expect(await page.getByRole('heading', { level: 1 }).textContent()).toContain(`${bid} rejected`)
      }).toPass()
      await expect(page.getByText('REJECTED: Bid more than $20.').first()).toBeVisible()
      await expect(page.getByRole('region', { name: 'Trace' }).getByRole('listitem').first()).toContainText(
        `mutation ${bid}`,
      )
    })
  })
}
