import { expect, test, vi } from 'vitest'
import { withCluster } from '../runs/workflows/workflows.fixture.ts'

test('the followers of a replica learn of a snapshot once, without a further command', () =>
  withCluster(async cluster => {
    cluster.deploy()
    await cluster.sleep(2_000)
    const { changeStream } = cluster.follower.wiring.groups.all[0]
    const skipped = vi.fn()
    changeStream.follow({ changed() {}, skipped, ended() {} })
    vi.spyOn(changeStream, 'contents', 'get').mockReturnValue({})
    await cluster.sleep(3_000)
    expect(skipped).toHaveBeenCalledOnce()
  }))
