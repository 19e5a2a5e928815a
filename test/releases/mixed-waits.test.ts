/** Dates and signals in a cluster whose other members would drop them. */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../cluster/src/app/index.ts'
import { Ledger, Plan, plans, Renewal } from '../../cluster/src/app/timers/plans.fixture.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { checkOut } from './released.ts'

test('[SG29, WT7] beside members of d7cd9f5c, dates and signals are rejected, and delays work', async () => {
  const source = await checkOut('d7cd9f5c')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const released: typeof current = createRequire(import.meta.url)(join(source, 'cluster/src/app/index.ts'))
  const Checkout = current.saga({ type: 'checkouts', steps: { paid: { wait: 'paid' } } })
  const base = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2, 3, 4].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const start = async (library: typeof current, at: number) => {
    const server = createServer()
    onTestFinished(() => void server.close())
    await once(server.listen(base + at, '127.0.0.1'), 'listening')
    const name = `n${at + 1}`
    const options = { name, members, server, data: join(source, name), secret: 'a secret of the test' }
    const code = library === current ? { ...plans, sagas: [Renewal, Checkout] } : { actors: [Ledger] }
    const app = await library.join({ ...options, ...code, replicas: 3, deadlineMs: 60_000 })
    onTestFinished(() => app.leave())
    return app
  }
  const [app] = await Promise.all([start(current, 0), ...[1, 2, 3, 4].map(at => start(released, at))])
  // Some of these keys are in groups without an upgraded member.
  for (const key of 'abcdefghij') {
    const plan = app.get(Plan, key)
    const calls = [
      plan.set(['note', { at: 1 }]),
      plan.set(['note', { cron: '@daily' }]),
      plan.close(['today']),
      app.run(Checkout, key, {}),
      app.run(Renewal, key, { plan: key, date: 'today' }, { at: 1 }),
      app.transaction(tx => tx.signal(Checkout, key, 'paid')),
    ]
    await Promise.all(calls.map(call => expect(call).rejects.toThrow('cluster version 3')))
    await plan.set(['note', 0])
    await expect.poll(() => plan.fired()).toEqual([expect.any(Number)])
    expect(await app.get(Ledger, key).dates()).toEqual([])
  }
})
