/** The fixture `forum`, on other paths than the one that the CI suite checks. */
import { join } from 'node:path'
import { describe, test } from 'vitest'
import { named, opened } from './archives.fixture.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import type { ConfirmedByForum } from './confirmed.ts'
import { expectForumResumes, expectNextDeployment, startForum } from './forum.fixture.ts'
import { forumToday, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous, previousCommit } from './released.ts'

describe('beside the previous release', () => {
  const name = `${previousCommit}-forum.tar.br`

  test('the release itself passes the checks, after a rollback from the current code', async () => {
    const released = officeOf(await previousSources(), forumToday)
    const { data, confirmed } = await opened<ConfirmedByForum>(name)
    const upgraded = await startForum(data, 3, { replicas: 3, worker: false })
    await expectClusterVersion(upgraded.app, previous.clusterVersion)
    await upgraded.app.verified()
    await upgraded.app.stop('SIGTERM')
    const forum = await startForum(data, 3, { replicas: 3 }, () => released)
    await expectForumResumes(forum, confirmed)
    await forum.app.stop('SIGTERM')
    await expectNextDeployment(await startForum(data, 3, { replicas: 3, deployment: 4 }, () => released))
  })

  test('members of the release and of the current code share the data', async () => {
    const released = officeOf(await previousSources(), forumToday)
    const { data, confirmed } = await opened<ConfirmedByForum>(name)
    const forum = await startForum(data, 3, { replicas: 3 }, member =>
      member === 'n3' ? released : forumToday,
    )
    await expectForumResumes(forum, confirmed)
    await forum.app.verified()
  })
})

describe.each(named('forum'))('%s', name => {
  test('the data keeps its meaning if the upgrade is finalized first, and in the next deployment', async () => {
    const { data, confirmed } = await opened<ConfirmedByForum>(name)
    const idle = await startForum(data, 3, { replicas: 3, worker: false })
    await finalize(idle.app)
    await idle.app.stop('SIGTERM')
    const forum = await startForum(data, 3, { replicas: 3 })
    await expectForumResumes(forum, confirmed)
    await forum.app.verified()
    await forum.app.stop('SIGTERM')
    await expectNextDeployment(await startForum(data, 3, { replicas: 3, deployment: 4 }))
  })

  test('one process resumes from the backup', async () => {
    const { data, confirmed } = await opened<ConfirmedByForum>(name)
    const forum = await startForum(join(data, 'restored'), 1, { restore: join(data, 'backup.synod') })
    await expectForumResumes(forum, confirmed)
    await forum.app.verified()
  })

  test('the next deployment finds the recorded versions in the backup', async () => {
    const { data } = await opened<ConfirmedByForum>(name)
    const settings = { restore: join(data, 'backup.synod'), deployment: 4 } as const
    await expectNextDeployment(await startForum(join(data, 'restored'), 1, settings))
  })
})
