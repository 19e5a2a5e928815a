/** An application whose sagas need an operator. Its members run in the test's process, with real sockets and files. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Impossible } from '../../runs/journal/errors.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'
import type { Joined } from './member.ts'

export const Invoice = saga({
  type: 'invoices',
  steps: {
    review: { when: () => false, wait: 'approved' },
    payment: { wait: 'paid', at: ({ dueAt }: { dueAt: number }) => dueAt },
    receipt: { call: () => 'sent' },
  },
})

export async function startOrders(size = 1, options: Partial<JoinOptions> = {}) {
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-orders-'))
  const secret = 'the secret of the orders'
  const secretFile = inFolder(folder, 'secret')
  writeFileSync(secretFile, secret, { mode: 0o600 })
  const service = { error: 'the account is frozen', refunds: [] as string[] }
  const reports = new Map<string, () => void>()
  const refund = (_: object, key: string) => {
    if (service.error !== '') throw new Impossible(service.error)
    service.refunds.push(key)
  }
  const Order = saga({
    type: 'orders',
    steps: {
      charge: { call: () => 'receipt-1', undo: { call: refund } },
      ship: { call: (): Promise<void> => Promise.reject(new Impossible('unknown address')) },
    },
    onFailure: ({ key }) => reports.get(key)?.(),
  })
  const servers = Array.from({ length: size }, () => createServer())
  await Promise.all(servers.map(server => once(server.listen(0, '127.0.0.1'), 'listening')))
  const addresses = servers.map(server => `127.0.0.1:${(server.address() as AddressInfo).port}`)
  const members = Object.fromEntries(addresses.map((address, at) => [`n${at + 1}`, address]))
  const common = {
    ...(size > 1 && { members }),
    secret,
    actors: [],
    runs: [Order, Invoice],
    deadlineMs: 60_000,
    ...options,
  }
  const apps = await Promise.all(
    servers.map((server, at) =>
      join({ ...common, server, name: `n${at + 1}`, data: inFolder(folder, `n${at + 1}`) }),
    ),
  )
  const app = apps[0] as Joined
  const start = (key: string, delayMs?: number) =>
    app.transaction(async tx => void (await tx.run(Order, key, {}, { delayMs })))
  return {
    app,
    folder,
    secretFile,
    service,
    url: `http://${addresses[0]}/_synod`,
    token: adminToken(secret),
    /** Starts a saga whose first step is due in an hour. */
    schedule: (key: string) => start(key, 3_600_000),
    /** Resolves when the saga is parked at its refund. */
    park: (key: string) => Promise.all([new Promise<void>(resolve => reports.set(key, resolve)), start(key)]),
    async stop() {
      await Promise.all(apps.map(member => member.leave()))
      for (const server of servers) server.close()
      rmSync(folder, { recursive: true })
    },
  }
}
