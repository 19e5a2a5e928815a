import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { join } from '../../hosts/join/join.ts'
import { day, Ledger, Plan, plans } from './plans.fixture.ts'

function newFolder(): string {
  const folder = mkdtempSync(`${tmpdir()}/synod-dates-`)
  onTestFinished(() => {
    vi.restoreAllMocks()
    rmSync(folder, { recursive: true })
  })
  return folder
}

function setDate(date: string): void {
  const aheadMs = Date.parse(date) - performance.now()
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(aheadMs + performance.now()))
}

test('[WT27, WT28] the first call after a restart sees the downtime, but not a jump just before the stop', async () => {
  const options = { ...plans, data: newFolder(), deadlineMs: 60_000 }
  setDate('2030-01-01')
  const first = await join(options)
  onTestFinished(() => first.leave())
  await first.get(Plan, 'short').set(['note', day])
  await first.get(Plan, 'long').set(['note', 10 * day])
  setDate('2030-06-01')
  await first.leave()

  setDate('2030-06-03')
  const app = await join(options)
  onTestFinished(() => app.leave())
  expect(await app.get(Plan, 'short').fired()).toHaveLength(1)
  expect(await app.get(Plan, 'long').fired()).toEqual([])
})

test('[WT1, WT6] an old backup applies the policy for missed runs', async () => {
  const folder = newFolder()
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
