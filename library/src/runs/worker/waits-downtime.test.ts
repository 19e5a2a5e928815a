/** Waits, dates and schedules on real files and sockets, across two months in which no member runs. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { day, Ledger, Plan, plans, Renewal } from '../../data/timers/plans.fixture.ts'
import { join } from '../../hosts/join/join.ts'
import { saga } from '../journal/definition.ts'

const Checkout = saga({ type: 'checkouts', steps: { paid: { wait: 'paid', timeoutMs: 30 * day } } })
const Quote = saga({ type: 'quotes', steps: { paid: { wait: 'paid', timeoutMs: 90 * day } } })
const Invoice = saga({
  type: 'invoices',
  steps: { paid: { wait: 'paid', at: () => Date.parse('2030-02-10') } },
})
const code = { ...plans, runs: [Renewal, Checkout, Quote, Invoice], deadlineMs: 60_000 }

function setDate(date: string): void {
  const aheadMs = Date.parse(date) - performance.now()
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(aheadMs + performance.now()))
}

async function single(data: string, restore?: string) {
  const app = await join({ ...code, data, ...(restore && { restore }) })
  onTestFinished(() => app.leave())
  return [app] as const
}

async function partitioned(data: string, restore?: string) {
  const base = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2, 3, 4].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const start = async (at: number) => {
    const server = createServer()
    onTestFinished(() => void server.close())
    await once(server.listen(base + at, '127.0.0.1'), 'listening')
    const name = `n${at + 1}`
    const options = { name, members, server, data: `${data}/${name}`, secret: 'a secret of the test' }
    const app = await join({ ...code, ...options, replicas: 3, ...(restore && { restore }) })
    onTestFinished(() => app.leave())
    return app
  }
  return Promise.all([start(0), ...[1, 2, 3, 4].map(start)])
}

test.each([
  ['a restart', single, undefined],
  ['a restore into five groups', single, partitioned],
  ['a restore from five groups', partitioned, single],
])(
  '[SG27, WT27] after %s, dates and delays have passed, and early signals remain',
  async (_, source, target) => {
    const folder = mkdtempSync(`${tmpdir()}/synod-waits-`)
    onTestFinished(() => {
      vi.restoreAllMocks()
      rmSync(folder, { recursive: true })
    })
    const keys = [...'abcdef']
    setDate('2030-01-15')
    const before = await source(`${folder}/first`)
    for (const key of keys) {
      await before[0].transaction(async tx => {
        await tx.get(Plan, key).set(['renew', { cron: '@monthly', missed: 'all' }])
        for (const date of ['2030-02-20', '2031-01-01'])
          await tx.run(Renewal, `${key}-${date}`, { plan: key, date }, { at: new Date(date) })
        await tx.run(Renewal, `${key}-delayed`, { plan: key, date: 'delayed' }, { delayMs: 30 * day })
        await tx.run(Checkout, key, {})
        await tx.run(Quote, key, {})
        await tx.run(Invoice, key, {})
        await tx.signal(Checkout, `early-${key}`, 'paid')
      })
      await expect.poll(() => before[0].sagas.status(Invoice, key)).toMatchObject({ state: 'waiting' })
    }
    await before[0].backup(`${folder}/a.synod`)
    await Promise.all(before.map(app => app.leave()))

    setDate('2030-03-15')
    const [app] = await (target?.(`${folder}/second`, `${folder}/a.synod`) ?? source(`${folder}/first`))
    for (const key of keys) {
      expect(await app.transaction(tx => tx.signal(Invoice, key, 'paid'))).toBe('late')
      expect(await app.transaction(tx => tx.signal(Checkout, key, 'paid'))).toBe('late')
      expect(await app.transaction(tx => tx.signal(Quote, key, 'paid'))).toBe('accepted')
      expect(await app.run(Checkout, `early-${key}`, {})).toEqual({ paid: true })
      await expect
        .poll(() => app.get(Ledger, key).dates())
        .toEqual(['2030-02-01T00', '2030-02-20', '2030-03-01T00', 'delayed'])
    }
  },
)
