/** The credentials of Better Auth do not reach a viewer's browser, and each page says which role it needs. */
import { expect, test } from '@playwright/test'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { secretActors, secretPrefix, storeSecrets } from '../../library/src/better-auth/secrets.fixture.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

test('only an operator sees the credentials of Better Auth', async ({ page }) => {
  test.setTimeout(400_000)
  const frames: string[] = []
  page.on('websocket', socket => socket.on('framereceived', ({ payload }) => frames.push(String(payload))))
  const site = await startOrders(1, { actors: secretActors })
  const visit = async (dashboard: string): Promise<void> => {
    await storeSecrets(site.app)
    const enter = async (role: 'viewer' | 'operator'): Promise<void> => {
      await page.goto(loginLink(dashboard, site.token, role))
      await page.waitForURL(`${dashboard}/`)
    }

    await enter('viewer')
    for (const [name, path] of Object.entries({
      trace: '/traces/row',
      actor: '/data?type=auth.logins&key=row',
      rows: '/data?keyspace=app&prefix=row/&key=row/auth.logins',
      slot: '/groups/app.0/3',
    })) {
      await page.goto(dashboard + path)
      await expect(page.locator('main'), path).toContainText('the operator role')
      await checkAppearance(page, `credentials-${name}`)
    }
    expect(frames.filter(frame => frame.includes(secretPrefix))).toEqual([])

    await enter('operator')
    await page.goto(`${dashboard}/data?type=auth.logins&key=row`)
    await expect(page.getByRole('region', { name: 'Details' })).toContainText(`${secretPrefix}token`)
  }
  await withDashboard(site, visit).finally(site.stop)
})
