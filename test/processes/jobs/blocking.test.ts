import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { HostCluster } from '../hosts.fixture.ts'
import { JobService } from './service.fixture.ts'

test.each([
  ['members', 'timers'],
  ['members', 'one promise'],
  ['clients', 'timers'],
  ['clients', 'one promise'],
  ['clients', 'one promise and before a call'],
])(
  '[SG54] jobs that together block one of the %s for longer than a lease run once, after %s',
  async (role, cause) => {
    const workers = role === 'members' ? ['n1', 'n2', 'n3'] : ['w1', 'w2']
    const program = join(import.meta.dirname, 'blocking.fixture.ts')
    const cluster = new HostCluster(await freeBasePort(), program, new JobService(), { members: 3 })
    cluster.args = [role, cause]
    await cluster.bootstrap()
    if (role === 'clients') await Promise.all(workers.map(name => cluster.startWorker(name)))
    // The process that starts the jobs also claims them.
    await cluster.host(workers[0] as string).request('render', 16)
    const ends = await Promise.all(workers.map(name => cluster.host(name).request<number>('ends')))
    expect(ends.reduce((sum, count) => sum + count)).toBe(16)
  },
)
