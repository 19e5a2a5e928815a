/** The fixture `auction`, on other paths than the one that the CI suite checks. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, onTestFinished, test } from 'vitest'
import { commitOf, named, opened } from './archives.fixture.ts'
import { expectAuctionResumes, startAuction } from './auction.fixture.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import type { ConfirmedByAuction } from './confirmed.ts'
import { auctionToday, officeOf } from './offices.ts'
import { checkOut, releases } from './released.ts'

describe.each(named('auction'))('%s', name => {
  async function releasedAuction(): Promise<string> {
    const source = await checkOut(commitOf(name))
    onTestFinished(() => rmSync(source, { recursive: true }))
    return officeOf(source, auctionToday)
  }

  test('the release itself passes the checks with the program that wrote the data', async () => {
    const released = await releasedAuction()
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const auction = await startAuction(data, 3, { replicas: 3, deployment: 2 }, () => released)
    await expectAuctionResumes(auction, confirmed)
  })

  test('the release passes the checks after the upgrade steps and a rollback from the current code', async () => {
    const released = await releasedAuction()
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const upgraded = await startAuction(data, 3, { replicas: 3, worker: false })
    await expectClusterVersion(upgraded.app, releases[commitOf(name)].clusterVersion)
    await upgraded.app.verified()
    await upgraded.app.stop('SIGTERM')
    await expectAuctionResumes(await startAuction(data, 3, { replicas: 3 }, () => released), confirmed)
  })

  test('members of the release and of the current code share the data', async () => {
    const released = await releasedAuction()
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const auction = await startAuction(data, 3, { replicas: 3 }, member =>
      member === 'n3' ? released : auctionToday,
    )
    await expectAuctionResumes(auction, confirmed)
    await auction.app.verified()
  })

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
