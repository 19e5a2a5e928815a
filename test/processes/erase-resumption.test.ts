/** Interrupted erasures on real members, which have no definitions. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { exportLines } from '../../cli/src/export/ndjson.ts'
import { readBackup } from '../../cluster/src/backup/file.ts'
import { Unavailable } from '../../cluster/src/client/errors.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { Store } from '../../library/src/data/store/store.ts'
import { connect, ErasureIncomplete, type JoinOptions, join, saga } from '../../library/src/index.ts'
import { Ledger } from '../../library/src/runs/worker/sagas.fixture.ts'

const secret = 'a secret for the erasure test, of 32 characters'
const deadlineMs = 60_000
const Order = saga({ type: 'orders', steps: { paid: { wait: 'paid' } } })

/** Rejects the commits of each tenant once its marker is stored, as if its eraser had lost the cluster. */
function interruptErasures() {
  const { commitAlone } = Store.prototype
  const prefixes: string[] = []
  return vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(async function (
    this: Store,
    operations,
    ...rest
  ) {
    if (operations.some(({ key }) => prefixes.some(prefix => key.startsWith(prefix))))
      throw new Unavailable('cut off')
    const results = await commitAlone.call(this, operations, ...rest)
    for (const { key } of operations) if (key.endsWith('#erasure')) prefixes.push(key.replace('#erasure', ''))
    return results
  })
}

test('[ER9, ER12] the erasures of a scoped client resume after a full restart, and after a restore', async () => {
  const folder = mkdtempSync(`${tmpdir()}/synod-erasure-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const base = await freeBasePort()
  const members = Object.fromEntries(['a', 'b', 'c'].map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const logs: string[] = []
  const log = (...parts: unknown[]): void => void logs.push(JSON.stringify(parts))
  const start = async (data: string, options: Partial<JoinOptions>) => {
    const logger = { debug() {}, info: log, warn: log, error: log }
    const app = await join({ actors: [], data: `${folder}/${data}`, deadlineMs, logger, ...options })
    onTestFinished(() => app.leave())
    return app
  }
  const servers = Object.keys(members).map((_, at) => createServer().listen(base + at, '127.0.0.1'))
  for (const server of servers) onTestFinished(() => void server.close())
  await Promise.all(servers.map(server => once(server, 'listening')))
  const startMembers = () =>
    Promise.all(
      Object.keys(members).map((name, at) =>
        start(name, { name, members, server: servers[at], secret, replicas: 3 }),
      ),
    )
  const first = await startMembers()
  let token = ''
  await vi.waitFor(
    async () => {
      const response = await fetch(`http://${members.a}/_synod/admin/tokens/t${Date.now()}`, {
        method: 'PUT',
        headers: { authorization: `Bearer ${adminToken(secret)}`, 'content-type': 'application/json' },
        body: JSON.stringify({ write: ['app'] }),
      })
      expect(response.ok).toBe(true)
      token = ((await response.json()) as { token: string }).token
    },
    { timeout: deadlineMs, interval: 500 },
  )
  const client = await connect({
    urls: [`http://${members.a}`],
    token,
    actors: [Ledger],
    runs: [Order],
    deadlineMs,
  })
  onTestFinished(() => client.close())
  await Promise.all(Array.from({ length: 600 }, (_, at) => client.get(Ledger, `globex/${at}`).append('x')))
  await client.get(Ledger, 'acme/0').append('x')
  await client.transaction(tx => tx.run(Order, 'acme/order'))

  const fault = interruptErasures()
  onTestFinished(() => fault.mockRestore())
  for (const prefix of ['globex/', 'acme/'])
    await expect(client.erase(prefix, { cancelSagas: true })).rejects.toThrow(ErasureIncomplete)
  const backup = `${folder}/backup.synod`
  await first[0]?.backup(backup)
  await Promise.all(first.map(app => app.leave()))
  fault.mockRestore()
  const exported: unknown[] = []
  for await (const line of exportLines(await readBackup(backup))) exported.push(line)
  expect(JSON.stringify(exported)).toContain('globex/')
  expect(JSON.stringify(exported)).not.toContain('#erasure')

  const restored = await start('restored', { restore: backup, runs: [Order] })
  await expect.poll(() => logs.join()).toContain('the erasure of acme/ is not resumed')
  await expect.poll(() => restored.list(Ledger, '')).toHaveLength(1)
  expect(await restored.sagas.status(Order, 'acme/order')).toMatchObject({ state: 'waiting' })
  await restored.leave()

  const [member] = await startMembers()
  await expect.poll(() => member?.list(Ledger, '')).toHaveLength(0)
  expect(logs.join()).toContain('resuming the interrupted erasure of acme/')
})
