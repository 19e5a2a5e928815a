/** Two clusters that take the same faults: one through its launcher, the other through signals and `/admin/faults`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test as base } from '@playwright/test'
import type { FaultOrderInput } from '../../cli/src/overview/index.ts'
import { faultSchema } from '../../cluster/src/launcher/faults/fault-requests.ts'
import { placedRules, type RuleOrder } from '../../cluster/src/launcher/faults/placed-rules.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { localMembers, Nodes } from '../processes/nodes.fixture.ts'
import { test as launched } from './cluster.ts'
import { withDashboard } from './standalone.ts'

export interface FaultyCluster {
  readonly dashboard: string
  urlOf(node: string): string
  inject(order: FaultOrderInput): Promise<void>
  reset(): Promise<void>
}

export const withLauncher = launched.extend<{ site: FaultyCluster }>({
  site: async ({ cluster }, use) => {
    await use({
      dashboard: cluster.dashboard,
      urlOf: node => cluster.nodes.find(({ id }) => id === node)?.url ?? '',
      async inject(order) {
        const init = {
          method: 'POST',
          body: JSON.stringify(order),
          headers: { 'Content-Type': 'application/json' },
        }
        const response = await asOwner(`${cluster.dashboard}/api/faults`, init)
        if (!response.ok) throw new Error(await response.text())
      },
      reset: () => cluster.heal(),
    })
  },
})

export const withoutLauncher = base.extend<{ site: FaultyCluster }, { unmanaged: Unmanaged }>({
  unmanaged: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright requires a destructuring pattern
    async ({}, use) => {
      const nodes = new Nodes({ members: localMembers(await freeBasePort()), config: { faults: true } })
      const secretFile = join(nodes.folder, 'secret')
      const token = adminToken(readFileSync(secretFile, 'utf8').trim())
      try {
        await nodes.startAll()
        await withDashboard({ url: nodes.url('n1'), secretFile }, dashboard =>
          use(new Unmanaged(nodes, dashboard, token)),
        )
      } finally {
        await nodes.destroy()
      }
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  site: async ({ unmanaged, page }, use) => {
    await page.request.get(loginLink(unmanaged.dashboard, unmanaged.token, 'operator'), {
      failOnStatusCode: true,
    })
    await use(unmanaged)
    await unmanaged.reset()
  },
})

class Unmanaged implements FaultyCluster {
  readonly dashboard: string
  readonly token: string
  readonly #nodes: Nodes

  constructor(nodes: Nodes, dashboard: string, token: string) {
    this.#nodes = nodes
    this.dashboard = dashboard
    this.token = token
  }

  urlOf(node: string): string {
    return this.#nodes.url(node)
  }

  async inject(input: FaultOrderInput): Promise<void> {
    const order = faultSchema.parse(input)
    if (order.kind === 'kill') return this.#nodes.stop(order.node, 'SIGKILL')
    if (order.kind === 'pause') return this.#signal(order.node, 'SIGSTOP')
    for (const { node, rule } of placedRules(order.kind, order as RuleOrder, {
      nodes: this.#nodes.ids,
      groups: [],
    }))
      await this.#send(node, { method: 'POST', body: JSON.stringify(rule) })
  }

  async reset(): Promise<void> {
    for (const id of this.#nodes.ids) {
      if (this.#nodes.running(id) === undefined) this.#nodes.start(id)
      else {
        this.#signal(id, 'SIGCONT')
        await this.#send(id, { method: 'DELETE' })
      }
    }
    await this.#nodes.allReady()
  }

  #signal(node: string, signal: NodeJS.Signals): void {
    const running = this.#nodes.running(node)
    if (running === undefined) throw new Error(`${node} is not running`)
    process.kill(running.pid, signal)
  }

  async #send(node: string, init: RequestInit): Promise<void> {
    await this.#nodes.admin(new URL('/admin/faults', this.urlOf(node)), init)
  }
}
