/** An application with 300 wallets and its dashboard, signed in as a viewer. */
import { test as base, expect } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { User } from '../../library/src/data/inspection/users.fixture.ts'
import { Note, Receipt, Wallet } from '../../library/src/data/inspection/wallets.fixture.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { withDashboard } from './standalone.ts'

const notes = ['top-up', 'refund', 'gift card']

export const test = base.extend<{ site: Awaited<ReturnType<typeof startOrders>> & { dashboard: string } }>({
  site: [
    async ({ page }, use) => {
      const errors: Error[] = []
      page.on('pageerror', error => errors.push(error))
      const site = await startOrders(1, { actors: [Wallet, Note, User], runs: [Receipt] })
      await withDashboard(site, async dashboard => {
        const ann = site.app.get(Wallet, 'acme/ann')
        const deposit = (at: number) => ({
          amount: 5 + ((at * 35) % 90),
          note: notes[at % notes.length] ?? '',
        })
        await Promise.all([
          ...Array.from({ length: 299 }, (_, at) =>
            site.app.get(Wallet, `acme/user-${100 + at}`).deposit(deposit(at)),
          ),
          ...Array.from({ length: 45 }, (_, at) => ann.deposit(deposit(at))),
          ann.reward(120),
          ann.subscribe(),
          site.app.run(Receipt, 'acme/ann'),
        ])
        await page.goto(loginLink(dashboard, site.token, 'viewer'))
        await page.waitForURL(`${dashboard}/`)
        await use({ ...site, dashboard })
      }).finally(site.stop)
      expect(errors).toEqual([])
    },
    { timeout: 300_000 },
  ],
})
