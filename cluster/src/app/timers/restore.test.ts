import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { join } from '../join/join.ts'
import { Ledger, Plan, plans } from './plans.fixture.ts'

test('[WT1, WT6] an old backup applies the policy for missed runs', async () => {
  const folder = mkdtempSync(`${tmpdir()}/synod-dates-`)
  onTestFinished(() => {
    vi.restoreAllMocks()
    rmSync(folder, { recursive: true })
  })
  const setDate = (date: string) => {
    const aheadMs = Date.parse(date) - performance.now()
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(aheadMs + performance.now()))
  }
  const policies = ['all', 'once', 'skip'] as const
  setDate('2030-01-15')
  const first = await join({ ...plans, data: `${folder}/first`, deadlineMs: 60_000 })
  onTestFinished(() => first.leave())
  for (const missed of policies) await first.get(Plan, missed).set(['renew', { cron: '@monthly', missed }])
  await first.backup(`${folder}/a.synod`)
  await first.leave()

  setDate('2030-03-15')
  const app = await join({
    ...plans,
    data: `${folder}/second`,
    restore: `${folder}/a.synod`,
    deadlineMs: 60_000,
  })
  onTestFinished(() => app.leave())
  await expect
    .poll(() => Promise.all(policies.map(key => app.get(Ledger, key).dates())))
    .toEqual([['2030-02-01T00', '2030-03-01T00'], ['2030-03-01T00'], []])
})
