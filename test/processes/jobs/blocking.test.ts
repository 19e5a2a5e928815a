import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { HostCluster } from '../hosts.fixture.ts'
import { JobService } from './service.fixture.ts'

test.each([
  ['members', 'timers', 'journals'],
  ['members', 'one promise', 'journals'],
  ['clients', 'timers', 'journals'],
  ['clients', 'one promise', 'journals'],
  ['clients', 'one promise and before a call', 'journals'],
  ['members', 'timers', 'chunks'],
  ['clients', 'one promise and before a call', 'chunks'],
])(
  '[SG54] jobs that together block one of the %s for longer than a lease run once, after %s, in %s',
  async (role, cause, form) => {
    const workers = role === 'members' ? ['n1', 'n2', 'n3'] : ['w1', 'w2']
    const program = join(import.meta.dirname, 'blocking.fixture.ts')
    const cluster = new HostCluster(await freeBasePort(), program, new JobService(), { members: 3 })
    cluster.args = [role, cause, form]
    await cluster.bootstrap()
    if (role === 'clients') await Promise.all(workers.map(name => cluster.startWorker(name)))
    // The process that starts the jobs also claims them, but a queue divides them among all workers.
    const count = form === 'chunks' && role === 'clients' ? 16 * workers.length : 16
    await cluster.host(workers[0] as string).request('render', count)
    for (const counter of ['starts', 'ends']) {
      const counts = await Promise.all(workers.map(name => cluster.host(name).request<number>(counter)))
      expect(
        counts.reduce((sum, one) => sum + one),
        counter,
      ).toBe(count)
    }
  },
)
