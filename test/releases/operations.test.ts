/** The slower operations on released data: restart, finalizing the upgrade, membership changes, and restoring sagas. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { named, opened } from './archives.fixture.ts'
import { expectBatches, finalize, startClub } from './club.fixture.ts'
import { clusterHolds, expectWritable, startCluster } from './cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type {
  ConfirmedByClub,
  ConfirmedByCluster,
  ConfirmedByStudio,
  ConfirmedByWarehouse,
} from './confirmed.ts'
import { expectPurchased, purchase, startOffices } from './office.fixture.ts'
import { send } from './requests.ts'
import { expectStudioResumes, startStudio } from './studio.fixture.ts'
import { expectReadReplica, expectTokens } from './version3.fixture.ts'
import { expectWarehouseResumes } from './warehouse.fixture.ts'

test.each(named('cluster'))('a cluster from %s restarts, upgrades and changes its members', async name => {
  const { data, confirmed } = await opened<ConfirmedByCluster>(name)
  const cluster = await startCluster(data)
  await clusterHolds(cluster, confirmed)
  const read = await expectWritable(cluster, '/kv/kv/written-later')
  await cluster.stop()
  await cluster.start()
  expect(await send(cluster.url(1), read)).toEqual(read)
  await clusterHolds(cluster, confirmed)

  const commands = [
    ['upgrade', '--confirm'],
    ['keyspace', 'add', 'carts'],
    ['join'],
    ['drain', 'n2'],
  ] as const
  for (const [command, ...args] of commands) await outputOf(cluster.cli(command, ...args))
  if (confirmed.readReplica !== undefined) {
    await expectTokens(cluster.url(0))
    await expectReadReplica(cluster, confirmed.readReplica)
  }
  await clusterHolds(cluster, confirmed)
})

test.each(named('office'))('an application from %s keeps new writes across a restart', async name => {
  const offices = await startOffices((await opened(name)).data)
  await offices.call(0, '/buy', purchase)
  await offices.stop('SIGTERM')
  await offices.start()
  await expectPurchased(offices)
  await offices.verified()
})

test.each(named('warehouse'))('an application resumes its sagas from the backup in %s', async name => {
  const { data, confirmed } = await opened<ConfirmedByWarehouse>(name)
  await expectWarehouseResumes(join(data, 'restored'), confirmed, join(data, 'backup.synod'))
})

test.each(named('club'))('five members restore the latest state of %s', async name => {
  const { data, confirmed } = await opened<ConfirmedByClub>(name)
  const club = await startClub(join(data, 'restored'), { restore: join(data, 'backups') })
  await expectBatches(club, ['initial', 'earlier', 'latest'], confirmed.calls)
  await club.app.verified()
})

test.each(named('studio'))('the workflows and queued jobs of %s resume after finalization', async name => {
  const { data, confirmed } = await opened<ConfirmedByStudio>(name)
  const studio = await startStudio(data, 3, { replicas: 3 })
  await finalize(studio.app)
  await expectStudioResumes(studio, confirmed)
  await studio.app.verified()
})

test.each(named('studio'))(
  'one process resumes the workflows and queued jobs from the backup in %s',
  async name => {
    const { data, confirmed } = await opened<ConfirmedByStudio>(name)
    const studio = await startStudio(join(data, 'restored'), 1, { restore: join(data, 'backup.synod') })
    await expectStudioResumes(studio, confirmed)
    await studio.app.verified()
  },
)
