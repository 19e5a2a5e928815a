/** Runs three deployments of forum.ts on a released library, and kills the last one. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { writtenAt } from './club-data.ts'
import type { ConfirmedByForum } from './confirmed.ts'
import type { ForumSettings } from './forum.ts'
import { idleCases, limitedCases, maxWaitMs, writeRuns } from './forum-runs.ts'
import {
  assertConstraintStates,
  constraintsOf,
  writeEnforcements,
  writeNames,
  writeVersions,
} from './forum-schema.ts'
import { writePosts, writeUsers } from './forum-users.ts'
import { forumToday, Offices, officeOf } from './offices.ts'
import { Provider } from './provider.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'

/** `data/backup.synod` has the same data as the folders, except for the handle `logOnly`. */
export async function writeForum(source: string, data: string): Promise<ConfirmedByForum> {
  const program = officeOf(source, forumToday)
  const provider = new Provider({})
  const settings = { provider: await provider.listen(), clockOffsetMs: writtenAt - Date.now(), replicas: 3 }
  const create = (deployment: ForumSettings['deployment']): Offices =>
    new Offices(() => program, data, { ...settings, deployment })
  let app = create(1)
  const deploy = async (deployment: ForumSettings['deployment']): Promise<void> => {
    // A shutdown empties the write-ahead logs, which would otherwise be most of the archive.
    await app.stop('SIGTERM')
    app = create(deployment)
    await app.start()
    await writeVersions(app, deployment)
  }
  try {
    await deploy(1)
    await app.call(0, '/create', { type: 'handles', key: checkpointed, name: checkpointed })
    await writeNames(app)
    const users = await writeUsers(app)
    await deploy(2)
    await writePosts(app)
    await writeEnforcements(app)
    await deploy(3)

    const constraints = await constraintsOf(app)
    assertConstraintStates(constraints)
    const idle = await writeRuns({ app, provider }, idleCases)
    const requestedMs = performance.now()
    const limited = await writeRuns({ app, provider }, limitedCases)
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    await app.call(0, '/create', { type: 'handles', key: logOnly, name: logOnly })
    await app.stop('SIGKILL')

    assert.ok(performance.now() - requestedMs < maxWaitMs, 'a run may have reached its maximum wait')
    assert.deepEqual(provider.calls, [], 'a debounced run has started too early')
    assertMarkers(data, '*')
    for (const name of app.names) removeRecordings(join(data, name))
    return { constraints, runs: [...idle, ...limited], users }
  } finally {
    await app.stop('SIGKILL')
    provider.close()
  }
}
