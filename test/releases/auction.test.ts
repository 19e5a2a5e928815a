/** The fixture `auction`, on other paths than the one that the CI suite checks. */
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { named, opened } from './archives.fixture.ts'
import {
  expectAuctionResumes,
  expectRunState,
  expectSaleCompletes,
  expectSaleResult,
  sendBids,
  startAuction,
} from './auction.fixture.ts'
import { sales, statusOf } from './auction-data.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import type { ConfirmedByAuction } from './confirmed.ts'
import { auctionToday, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous, previousCommit } from './released.ts'

describe('beside the previous release', () => {
  const name = `${previousCommit}-auction.tar.br`

  test('the release passes the checks after a rollback from the current code', async () => {
    const released = officeOf(await previousSources(), auctionToday)
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const upgraded = await startAuction(data, 3, { replicas: 3, worker: false })
    await expectClusterVersion(upgraded.app, previous.clusterVersion)
    await upgraded.app.verified()
    await upgraded.app.stop('SIGTERM')
    await expectAuctionResumes(await startAuction(data, 3, { replicas: 3 }, () => released), confirmed)
  })

  test('members of the release and of the current code share the data', async () => {
    const released = officeOf(await previousSources(), auctionToday)
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const auction = await startAuction(data, 3, { replicas: 3 }, member =>
      member === 'n3' ? released : auctionToday,
    )
    await expectAuctionResumes(auction, confirmed)
    await auction.app.verified()
  })
})

describe.each(named('auction'))('%s', name => {
  test('the data keeps its meaning if the upgrade is finalized first', async () => {
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const idle = await startAuction(data, 3, { replicas: 3, worker: false })
    await finalize(idle.app)
    await idle.app.stop('SIGTERM')
    const auction = await startAuction(data, 3, { replicas: 3 })
    await expectAuctionResumes(auction, confirmed)
    await auction.app.verified()
  })

  test('one process resumes from the backup', async () => {
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const auction = await startAuction(join(data, 'restored'), 1, { restore: join(data, 'backup.synod') })
    await expectAuctionResumes(auction, confirmed)
    await auction.app.verified()
  })
})

test('without `ctx.race`, a run whose `Promise.race` leaves a `receive` open is parked, and keeps its signal', async () => {
  const { data, confirmed } = await opened<ConfirmedByAuction>('b9e0fc3f-auction.tar.br')
  const unchanged = await startAuction(data, 3, { replicas: 3, keepsPromiseRace: true })
  const run = { type: 'sales', key: 'in-expiring-race' } as const
  const others = (Object.keys(sales) as (keyof typeof sales)[]).filter(key => key !== run.key)
  await Promise.all(others.map(key => expectSaleCompletes(unchanged, key, confirmed)))
  await sendBids(unchanged, run.key)
  await expectRunState(unchanged.app, run, 'parked')
  expect(JSON.stringify(await statusOf(unchanged.app, run))).toContain('ctx.race')
  await unchanged.app.stop('SIGTERM')

  const corrected = await startAuction(data, 3, { replicas: 3 })
  corrected.provider.calls.push(...unchanged.provider.takeCalls(run.key))
  await expectSaleResult(corrected, run.key, confirmed)
})
