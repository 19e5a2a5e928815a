/** The fixture `harbour`, on other paths than the one that the CI suite checks. */
import { join } from 'node:path'
import { describe, test } from 'vitest'
import { named, opened } from './archives.fixture.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import type { ConfirmedByHarbour } from './confirmed.ts'
import { expectHarbourResumes, startHarbour } from './harbour.fixture.ts'
import { harbourToday, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous, previousCommit } from './released.ts'
import { logOnly } from './stored-files.ts'

describe('beside the previous release', () => {
  const name = `${previousCommit}-harbour.tar.br`

  test('the release passes the checks after a rollback from the current code', async () => {
    const released = officeOf(await previousSources(), harbourToday)
    const { data, confirmed } = await opened<ConfirmedByHarbour>(name)
    const upgraded = await startHarbour(data, 3, { replicas: 3, worker: false })
    await expectClusterVersion(upgraded.app, previous.clusterVersion)
    await upgraded.app.verified()
    await upgraded.app.stop('SIGTERM')
    const harbour = await startHarbour(data, 3, { replicas: 3 }, () => released)
    await expectHarbourResumes(harbour, confirmed, [logOnly])
  })

  test('members of the release and of the current code share the data', async () => {
    const released = officeOf(await previousSources(), harbourToday)
    const { data, confirmed } = await opened<ConfirmedByHarbour>(name)
    const harbour = await startHarbour(data, 3, { replicas: 3 }, member =>
      member === 'n3' ? released : harbourToday,
    )
    await expectHarbourResumes(harbour, confirmed, [logOnly])
    await harbour.app.verified()
  })
})

describe.each(named('harbour'))('%s', name => {
  test('the data keeps its meaning if the upgrade is finalized first', async () => {
    const { data, confirmed } = await opened<ConfirmedByHarbour>(name)
    const idle = await startHarbour(data, 3, { replicas: 3, worker: false })
    await finalize(idle.app)
    await idle.app.stop('SIGTERM')
    const harbour = await startHarbour(data, 3, { replicas: 3 })
    await expectHarbourResumes(harbour, confirmed, [logOnly])
    await harbour.app.verified()
  })

  test('one process resumes from the backup', async () => {
    const { data, confirmed } = await opened<ConfirmedByHarbour>(name)
    const harbour = await startHarbour(join(data, 'restored'), 1, { restore: join(data, 'backup.synod') })
    await expectHarbourResumes(harbour, confirmed)
    await harbour.app.verified()
  })
})
