/** What browsers on other machines may do: a viewer sees every page and changes nothing, an operator may do all. */
import { expect, type Page } from '@playwright/test'
import { type Cluster, test } from './cluster.ts'

test.use({ flags: '--faults --host 0.0.0.0' })
test.beforeAll(({ cluster }) => cluster.run('order', 'demo'))

/** The buttons of each page that would change the cluster. */
const pages: Readonly<Record<string, readonly (string | RegExp)[]>> = {
  Live: ['Place an order', 'Start load', 'Clear injected faults'],
  Timeline: ['Clear injected faults'],
  Groups: [/^Make n\d leader$/],
  Nodes: ['Clear injected faults'],
  Faults: ['Inject', 'Run scenario'],
  Traces: ['Place an order', 'Clear injected faults'],
}

const actions = [
  ['POST', '/api/order'],
  ['POST', '/api/load'],
  ['DELETE', '/api/load'],
  ['POST', '/api/stories/leader-dies'],
  ['DELETE', '/api/stories'],
  ['POST', '/api/leads'],
  ['POST', '/api/sagas/skip'],
  ['POST', '/api/sagas/restart'],
  ['POST', '/api/sagas/signal'],
  ['POST', '/api/queues/pause'],
  ['POST', '/api/queues/drain'],
  ['POST', '/api/faults'],
  ['DELETE', '/api/faults'],
  ['POST', '/v1/traces'],
] as const

async function enter(cluster: Cluster, page: Page, role: string): Promise<string> {
  const [link = ''] = (await cluster.run('link', '--role', role)).split('\n')
  await page.goto(link)
  await expect(page.getByRole('navigation', { name: 'Pages' })).toBeVisible()
  return new URL(link).origin
}

test('a viewer sees every page; each button that would change something says why it is off', async ({
  cluster,
  page,
}) => {
  const changes: string[] = []
  page.on('request', request => request.method() === 'GET' || changes.push(request.url()))
  await enter(cluster, page, 'viewer')
  for (const [name, buttons] of Object.entries(pages)) {
    await page.getByRole('link', { name, exact: true }).click()
    for (const button of buttons) {
      const found = page.getByRole('button', { name: button, exact: true }).first()
      await expect(found).toBeDisabled()
      await expect(found).toHaveAttribute('title', 'The viewer role is read-only.')
    }
  }
  await page.getByRole('link', { name: 'Live', exact: true }).click()
  await page.getByRole('button', { name: 'Node n1, ready' }).click()
  await expect(page.getByRole('menu').getByText('The viewer role is read-only.')).toBeVisible()
  await expect(page.getByRole('menuitem', { name: 'Kill' })).toBeDisabled()
  expect(changes).toEqual([])
})

test('a viewer who sends the requests by hand is refused', async ({ cluster, page }) => {
  const origin = await enter(cluster, page, 'viewer')
  for (const [method, path] of actions) {
    const data = { kind: 'kill', node: 'n1' }
    const answer = await page.request.fetch(`${origin}${path}`, { method, data, headers: { origin } })
    expect([method, path, answer.status()]).toEqual([method, path, 403])
    expect(await answer.text()).toContain('cluster link --role operator')
  }
  expect(JSON.parse(await cluster.run('fault', 'list', '--json'))).toEqual([])
})

test('an operator may break something, and mend it', async ({ cluster, page }) => {
  await enter(cluster, page, 'operator')
  await page.getByRole('button', { name: 'Node n1, ready' }).click()
  await page.getByRole('menuitem', { name: 'Pause' }).click()
  await expect(page.getByText('1 fault: pause n1')).toBeVisible()
  await page.getByRole('button', { name: 'Clear injected faults' }).click()
  await expect(page.getByText('No injected faults')).toBeVisible()
})
