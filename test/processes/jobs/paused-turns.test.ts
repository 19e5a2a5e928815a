import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { HostCluster } from '../hosts.fixture.ts'
import { JobService } from './service.fixture.ts'

test.each(['a journal', 'a chunk'])(
  '[SG54] a member that runs a job in %s survives pauses within turns, and installs no promise hook',
  async form => {
    const program = join(import.meta.dirname, 'paused-turns.fixture.ts')
    const cluster = new HostCluster(await freeBasePort(), program, new JobService())
    cluster.args = [form]
    await cluster.bootstrap()
    expect(await cluster.host('n1').request('pause', 5)).toEqual({ pauses: 5, hooks: 0 })
    expect(cluster.crashes).toEqual([])
  },
)
