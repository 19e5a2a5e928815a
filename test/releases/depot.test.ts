/** The jobs in the fixture `depot`, on other paths than the one that the CI suite checks. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, onTestFinished, test } from 'vitest'
import { commitOf, named, opened } from './archives.fixture.ts'
import { finalize } from './club.fixture.ts'
import type { ConfirmedByDepot } from './confirmed.ts'
import { expectDepotResumes, startDepot } from './depot.fixture.ts'
import { depotToday, officeOf } from './offices.ts'
import { checkOut } from './released.ts'

describe.each(named('depot'))('%s', name => {
  test('the release itself makes the calls that the tests expect, with the same idempotency keys', async () => {
    const source = await checkOut(commitOf(name))
    onTestFinished(() => rmSync(source, { recursive: true }))
    const { data, confirmed } = await opened<ConfirmedByDepot>(name)
    const released = officeOf(source, depotToday)
    await expectDepotResumes(await startDepot(data, 3, { replicas: 3 }, () => released), confirmed)
  })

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
