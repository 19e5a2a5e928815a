/** The credentials of Better Auth do not reach the browser. */
import { expect, test } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { secretActors, secretPrefix, storeSecrets } from '../../library/src/better-auth/secrets.fixture.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { actor, connect } from '../../library/src/index.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

const ticket = (type: string, token: string) =>
  actor({
    type,
    state: () => ({ token: '' }),
    on: {
      issue(state) {
        state.token = token
      },
    },
  })
const Ticket = ticket('auth.tickets', 'public-ticket')
const Undeclared = ticket('auth.undeclared', `${secretPrefix}undeclared`)

test('the dashboard masks the credentials of Better Auth on the server', async ({ page }) => {
  test.setTimeout(400_000)
  const frames: string[] = []
  page.on('websocket', socket => socket.on('framereceived', ({ payload }) => frames.push(String(payload))))
  const site = await startOrders(1, { actors: [...secretActors, Ticket] })
  const client = await connect({ urls: [site.url], token: site.token, actors: [Undeclared] })
  const visit = async (dashboard: string): Promise<void> => {
    const types = await storeSecrets(site.app)
    await site.app.get(Ticket, 'row').issue()
    await page.goto(loginLink(dashboard, site.token, 'viewer'))
    await page.waitForURL(`${dashboard}/`)

    await test.step('the changes of a trace', async () => {
      // The first call of a function is always sampled.
      await client.get(Undeclared, 'first-call').issue()
      await page.goto(`${dashboard}/traces/first-call`)
      await expect(page.getByRole('region', { name: 'Changes' })).toContainText('token none → [redacted]')
      expect(frames.filter(frame => frame.includes(secretPrefix))).toEqual([])
    })

    await client.get(Undeclared, 'row').issue()
    const keys = page.getByRole('table', { name: 'Keys and fields' })
    const details = page.getByRole('region', { name: 'Details' })
    const expectMasked = async (query: string): Promise<void> => {
      await page.goto(`${dashboard}/data?${query}`)
      for (const part of [keys, details]) await expect(part, query).toContainText('[redacted]')
    }
    const read = async (view: string): Promise<string> =>
      (await page.request.get(`${dashboard}/api/views/${view}`)).text()

    await test.step('lists, details, searches and raw rows', async () => {
      for (const type of [...types, 'auth.undeclared']) await expectMasked(`type=${type}&key=row`)
      await expectMasked('keyspace=app&prefix=row/&key=row/auth.logins')
      await expectMasked('type=auth.logins&index=userId&value=ann&key=row')
      await expect(details).toContainText('"userId": "ann"')
      await page.getByRole('combobox', { name: 'Find by' }).selectOption('token')
      await expect(page.getByText('Unique index on cookie.')).toBeVisible()
      await checkAppearance(page, 'masks')
      expect(frames.filter(frame => frame.includes(secretPrefix))).toEqual([])
    })

    await test.step("the application's own types are not masked", async () => {
      await page.goto(`${dashboard}/data?type=auth.tickets&key=row`)
      await expect(details).toContainText('public-ticket')
    })

    await test.step('the slots of the log, and the rows of runtime actors', async () => {
      const texts = await Promise.all([
        ...Array.from({ length: 20 }, (_, at) => read(`slot?group=app.0&slot=${at + 1}`)),
        ...['acceptor', 'learner'].map(type => read(`rows?node=n1&type=${type}&name=app.0`)),
      ])
      expect(texts).toContainEqual(expect.stringContaining('app/row/auth.logins'))
      expect(texts).toContainEqual(expect.stringContaining('"value":"[redacted]"'))
      expect(texts.filter(text => text.includes(secretPrefix))).toEqual([])
    })
  }
  await withDashboard(site, visit).finally(() => client.close().then(site.stop))
})
