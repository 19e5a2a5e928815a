/** The jobs in the fixture `depot`, on other paths than the one that the CI suite checks. */
import { join } from 'node:path'
import { describe, test } from 'vitest'
import { named, opened } from './archives.fixture.ts'
import { finalize } from './club.fixture.ts'
import type { ConfirmedByDepot } from './confirmed.ts'
import { expectDepotResumes, startDepot } from './depot.fixture.ts'
import { depotToday, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previousCommit } from './released.ts'

test('the release itself makes the calls that the tests expect, with the same idempotency keys', async () => {
  const source = await previousSources()
  const { data, confirmed } = await opened<ConfirmedByDepot>(`${previousCommit}-depot.tar.br`)
  const released = officeOf(source, depotToday)
  await expectDepotResumes(await startDepot(data, 3, { replicas: 3 }, () => released), confirmed)
})

describe.each(named('depot'))('%s', name => {
  test('the jobs resume if the upgrade is finalized before any of them runs', async () => {
    const { data, confirmed } = await opened<ConfirmedByDepot>(name)
    const idle = await startDepot(data, 3, { replicas: 3, worker: false })
    await finalize(idle.app)
    await idle.app.stop('SIGTERM')
    const depot = await startDepot(data, 3, { replicas: 3 })
    await expectDepotResumes(depot, confirmed)
    await depot.app.verified()
  })

  test('one process resumes the jobs from the backup', async () => {
    const { data, confirmed } = await opened<ConfirmedByDepot>(name)
    const depot = await startDepot(join(data, 'restored'), 1, { restore: join(data, 'backup.synod') })
    await expectDepotResumes(depot, confirmed)
    await depot.app.verified()
  })
})
