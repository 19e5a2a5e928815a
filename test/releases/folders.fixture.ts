/** Opens the folders that released commits wrote under load and `kill -9`, and compares them with what clients knew. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { opened } from './archives.fixture.ts'
import { expectAuctionResumes, expectSellerTaken, startAuction } from './auction.fixture.ts'
import { expectClubResumes } from './club.fixture.ts'
import { clusterHolds, expectWritable, startCluster } from './cluster.fixture.ts'
import {
  type ConfirmedByAuction,
  type ConfirmedByCluster,
  type ConfirmedByDepot,
  type ConfirmedByForum,
  type ConfirmedByHarbour,
  type ConfirmedByOffice,
  type ConfirmedByStudio,
  type ConfirmedByWarehouse,
  routesOf,
} from './confirmed.ts'
import { expectCreditedOnce, expectDepotResumes, startDepot } from './depot.fixture.ts'
import { expectForumResumes, expectHandleTaken, startForum } from './forum.fixture.ts'
import { expectHarbourResumes, startHarbour } from './harbour.fixture.ts'
import { expectPurchased, purchase, startOffices, stateOf } from './office.fixture.ts'
import { addedKeyspace, movedKey } from './reconfigure.ts'
import { checkpointed, logOnly } from './stored-files.ts'
import { expectStudioResumes, startStudio } from './studio.fixture.ts'
import { topologyOf } from './topology.ts'
import { expectReadReplica, expectTokens, expectVr } from './version3.fixture.ts'
import { vrViewAt } from './version3.ts'
import { expectWarehouseResumes } from './warehouse.fixture.ts'

/** `named` selects the archives of a kind. */
export function testFolders(named: (kind: string) => string[]): void {
  test.each(named('cluster'))('a cluster goes on with the folder %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByCluster>(name)
    for (const tx of confirmed.inDoubt) expect(fateIn(data, tx)).toEqual({ prepared: 3, finished: 0 })
    const isRecorded = existsSync(join(data, 'n1', 'detail.rec'))
    const cluster = await startCluster(data)
    const { path: checkout = '' } = confirmed.retries.at(-1) ?? {}
    const trace = async () => (await cluster.cli('trace', basename(checkout))).stdout
    if (isRecorded) await expect.poll(trace).toContain(`POST ${checkout} → 200`)
    expect(await routesOf(cluster.url(0))).toEqual(expect.arrayContaining([...confirmed.routes]))
    await expectWritable(cluster, '/kv/kv/written-later')
    if (confirmed.topology !== undefined) {
      await expect.poll(() => topologyOf(cluster)).toEqual(confirmed.topology)
      for (const keyspace of ['kv', addedKeyspace])
        await expectWritable(cluster, `/kv/${keyspace}/${movedKey}-later`)
    }
    if (confirmed.vrView !== undefined)
      await expect.poll(() => vrViewAt(cluster.url(0))).toBeGreaterThanOrEqual(confirmed.vrView)
    if (confirmed.readReplica !== undefined) {
      await expectVr(cluster)
      await expectTokens(cluster.url(0))
      await expectReadReplica(cluster, confirmed.readReplica)
    }
    await clusterHolds(cluster, confirmed)
  })

  test.each(named('office'))('an application goes on with the folders %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByOffice>(name)
    const offices = await startOffices(data)
    const { accounts, seats, show, expiring, payIn } = confirmed
    await expect
      .poll(() => stateOf(offices, '/seats', expiring))
      .toEqual({ user: '', isSold: false, expired: 1 })

    expect(await offices.call(0, '/accounts')).toEqual(expect.arrayContaining([...accounts]))
    expect(await offices.call(1, '/seats')).toEqual(expect.arrayContaining([...seats]))
    expect(await offices.call(2, '/show', { key: 'abba' })).toEqual(show)
    const { credit } = (await stateOf(offices, '/accounts', payIn.account)) as { credit: number }
    expect([payIn.confirmed, payIn.sent]).toContain(credit)

    await offices.call(0, '/buy', purchase)
    await expectPurchased(offices)
    await offices.verified()
  })

  test.each(named('warehouse'))(
    'an application resumes the sagas, once records and timers of %s',
    async name => {
      const { data, confirmed } = await opened<ConfirmedByWarehouse>(name)
      await expectWarehouseResumes(data, confirmed)
    },
  )

  test.each(named('club'))(
    'five members resume the collections, schedules and sagas of %s',
    expectClubResumes,
  )

  test.each(named('studio'))('three members resume the workflows and queued jobs of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByStudio>(name)
    const studio = await startStudio(data, 3, { replicas: 3 })
    expect(await studio.app.call(0, '/ledger', { key: 'markers' })).toEqual([checkpointed, logOnly])
    await expectStudioResumes(studio, confirmed)
    await studio.app.verified()
  })

  test.each(named('depot'))('three members resume the jobs, schedules and leases of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByDepot>(name)
    const depot = await startDepot(data, 3, { replicas: 3 })
    await expectCreditedOnce(depot.app, logOnly)
    await expectDepotResumes(depot, confirmed)
    await depot.app.verified()
  })

  test.each(named('forum'))(
    'three members keep the constraints, versions, runs and users of %s',
    async name => {
      const { data, confirmed } = await opened<ConfirmedByForum>(name)
      const forum = await startForum(data, 3, { replicas: 3 })
      await expectHandleTaken(forum.app, logOnly)
      await expectForumResumes(forum, confirmed)
      await forum.app.verified()
    },
  )

  test.each(named('auction'))('three members keep the steps, indexes, jobs and races of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByAuction>(name)
    const auction = await startAuction(data, 3, { replicas: 3 })
    await expectSellerTaken(auction.app, logOnly)
    await expectAuctionResumes(auction, confirmed)
    await auction.app.verified()
  })

  test.each(named('harbour'))('three members resume the chunks, messages and feeds of %s', async name => {
    const { data, confirmed } = await opened<ConfirmedByHarbour>(name)
    const harbour = await startHarbour(data, 3, { replicas: 3 })
    await expectHarbourResumes(harbour, confirmed, [logOnly])
    await harbour.app.verified()
  })
}

/** In how many stores the commands about a transaction are. They are read as bytes, so that opening changes nothing. */
function fateIn(data: string, tx: string): { prepared: number; finished: number } {
  const nodes = readdirSync(data).filter(name => /^n\d$/.test(name))
  const stores = nodes.map(node =>
    ['node.db', 'node.db-wal'].map(file => readFileSync(join(data, node, file), 'latin1')).join(''),
  )
  const having = (command: string) =>
    stores.filter(store => new RegExp(`${command}.{1,3}${tx}`, 's').test(store)).length
  return { prepared: having('prepare'), finished: having('finish') }
}
