/** The node pages of `synod dashboard`, without a launcher. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@playwright/test'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { localMembers, Nodes } from '../processes/nodes.fixture.ts'
import { checkAppearance } from './appearance.ts'
import { withDashboard } from './standalone.ts'

test.slow()

test('a viewer sees the node of an application, and no secret in its log', async ({ page }) => {
  const orders = await startOrders()
  await withDashboard(orders, async dashboard => {
    orders.service.error = `rejected ${readFileSync(orders.secretFile, 'utf8')} and ${orders.token}`
    await orders.park('7')
    await page.goto(loginLink(dashboard, orders.token, 'viewer'))
    await page.getByRole('button', { name: 'Node n1, ready' }).click()
    await page.getByRole('menuitem', { name: 'Show node details' }).click()
    await expect(page.getByRole('region', { name: 'Recent log lines' })).toContainText(
      'rejected [redacted] and [redacted]',
    )
    await expect(page.getByRole('figure', { name: 'Resident memory' })).toContainText(/\d [MG]B at/)
    await expect(page.getByRole('table', { name: 'Replicas' })).toContainText(/shards? \S+\.0/)
    await expect(page.getByRole('region', { name: 'Fault injection' }).getByRole('button')).toHaveCount(0)
  }).finally(orders.stop)
})

test('a dead node, and a dead dashboard', async ({ page }) => {
  const nodes = new Nodes({
    members: localMembers(await freeBasePort()),
    command: () => [process.execPath, clusterProgram, 'node', '--config'],
  })
  const secretFile = join(nodes.folder, 'secret')
  const summary = page.getByRole('region', { name: 'Process' })
  const log = page.getByRole('region', { name: 'Recent log lines' })
  const notice = page.getByRole('status', { name: 'Data sources' })
  try {
    await nodes.startAll()
    await withDashboard({ url: nodes.url('n1'), secretFile }, async (dashboard, stop) => {
      await page.goto(loginLink(dashboard, adminToken(readFileSync(secretFile, 'utf8').trim()), 'operator'))
      await page.waitForURL(`${dashboard}/`)
      await page.goto(`${dashboard}/nodes/n3`)
      await expect(summary).toContainText(/Version\d.*Uptime\d.*Memory\d/)
      await expect(log).toContainText('listening')

      // No page has asked for its log yet.
      await nodes.stop('n1', 'SIGKILL')
      await page.getByRole('table', { name: 'Links' }).getByRole('link', { name: 'n1' }).click()
      await expect(summary).toContainText('Showing its last values')
      await expect(log).toContainText(/n1 is not responding.*listening/)
      await expect(page.getByRole('figure', { name: 'CPU' })).toContainText('% at')
      await expect(notice).toContainText('No current data from n1.')
      await checkAppearance(page, 'dead')

      await nodes.stopAll('SIGKILL')
      await expect(notice).toContainText('No current data from any node.')
      stop()
      await expect(notice).toContainText('The dashboard server is unreachable')
    })
  } finally {
    await nodes.destroy()
  }
})
