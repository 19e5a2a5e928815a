/** What the pages say is what the command line says. */
import { expect, type Page } from '@playwright/test'
import type { GroupTransactions } from '../../cli/src/admin-client/transactions.ts'
import { summarize } from '../../cli/src/commands/groups.ts'
import { type Cluster, test } from './cluster.ts'

test('the pages say the same as the command line, in trouble and after it', async ({ cluster, page }) => {
  /** `wanted`: by the title of a page. */
  const agree = async (wanted: Readonly<Record<keyof typeof claims, unknown>>) => {
    for (const title of ['Traces', 'Groups', 'Live'] as const) {
      await page.getByRole('link', { name: title, exact: true }).click()
      await expect(async () => {
        const { shown, told } = claims[title]
        const [here, there] = await Promise.all([shown(page), told(cluster)])
        expect(here).toEqual(there)
        expect(here).toEqual(wanted[title])
      }).toPass({ timeout: 60_000 })
    }
  }
  await page.goto('/')
  const node = (await claims.Groups.told(cluster))['orders.0']
  // Nobody can take over, so the doubt lasts.
  await cluster.run('fault', 'drop', '--type', 'preVote')
  const fault = { kind: 'crash', node, messageType: 'vote', group: 'orders.0' }
  const ordered = page.request.post('/api/order', { data: { fault }, headers: { origin: cluster.dashboard } })
  await agree({ Traces: 1, Groups: expect.objectContaining({ 'orders.0': 'none' }), Live: 2 })
  await cluster.run('fault', 'reset')
  await agree({ Traces: 0, Groups: expect.not.objectContaining({ 'orders.0': 'none' }), Live: 3 })
  expect((await ordered).ok()).toBe(true)
})

/** By the title of a page. */
const claims = {
  /** How many transactions are in doubt. */
  Traces: {
    async shown(page: Page) {
      const title = await page.getByRole('heading', { name: /in doubt/ }).textContent()
      return Number(/^\d+/.exec(title ?? '')?.[0] ?? 0)
    },
    async told(cluster: Cluster) {
      const groups = (await toldBy(cluster, 'txns')) as readonly GroupTransactions[]
      const doubts = groups.flatMap(group => (group.type === 'transactions' ? group.inDoubt : []))
      return new Set(doubts.map(({ tx }) => tx)).size
    },
  },
  /** Who leads each group. */
  Groups: {
    async shown(page: Page) {
      const rows = await page.getByRole('table', { name: 'Groups' }).getByRole('row').all()
      const cells = await Promise.all(rows.map(row => row.getByRole('cell').allTextContents()))
      const known = cells.filter(({ length }) => length > 0)
      return Object.fromEntries(known.map(([group = '', leader = '']) => [group.trim(), leader]))
    },
    async told(cluster: Cluster): Promise<Record<string, string>> {
      const groups = summarize((await toldBy(cluster, 'groups')) as Parameters<typeof summarize>[0])
      return Object.fromEntries(groups.map(({ group, leader }) => [group, leader ?? 'none']))
    },
  },
  /** How many nodes are ready. */
  Live: {
    shown: (page: Page) => page.getByRole('button', { name: /^Node .*, ready$/ }).count(),
    async told(cluster: Cluster) {
      const { nodes } = (await toldBy(cluster, 'status')) as { nodes: readonly { state: string }[] }
      return nodes.filter(({ state }) => state === 'ready').length
    },
  },
}

async function toldBy(cluster: Cluster, verb: string): Promise<unknown> {
  return JSON.parse(await cluster.run(verb, '--json'))
}
