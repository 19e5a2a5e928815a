/** Workers and members of 0.6.0 do not announce themselves, and must not be reported as missing. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { HostCluster } from '../processes/hosts.fixture.ts'
import { operatorOf, patiently } from '../processes/worker-operator.fixture.ts'
import { checkOut } from './released.ts'

test('[WK4] a member and a worker of 0.6.0 count for their types during an upgrade', async () => {
  const source = await checkOut('759e6106')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const today = join(import.meta.dirname, '../processes/workers.fixture.ts')
  const released = join(source, 'workers.ts')
  const text = readFileSync(today, 'utf8')
  writeFileSync(
    released,
    text
      .replace('@synod/cluster/app', './cluster/src/app/index.ts')
      .replace('../contract/', './test/contract/'),
  )
  const hosts = new HostCluster(await freeBasePort(), released, { handlersFor: () => ({ blocking() {} }) })
  const restart = async (name: string, program: string, ...types: string[]): Promise<void> => {
    await hosts.kill(name)
    Object.assign(hosts, { program, args: types })
    await hosts.startMember(name)
  }
  await hosts.bootstrap()
  const { run, workers, warning, unserved } = operatorOf(hosts)
  await hosts.startWorker('old', ['limited'])
  hosts.program = today
  await Promise.all([hosts.startWorker('producer'), hosts.startWorker('new', ['blocking'])])
  expect(await run('queue', 'workers')).toMatchObject({ err: expect.stringContaining('0.7.0 or later') })

  await restart('n1', today)
  await restart('n2', today)
  // A member of this release leads from here on.
  await hosts.kill('n3')
  await expect.poll(() => hosts.leader()).not.toBe('n3')
  Object.assign(hosts, { program: released, args: ['busy'] })
  await hosts.startMember('n3')
  for (const type of ['busy', 'limited', 'blocking', 'orphan'])
    for (const key of ['a', 'b', 'c']) await hosts.host('producer').request('start', type, key)
  await expect.poll(warning, patiently).toBe('No running process can do the work of type orphan.')
  await expect.poll(unserved).toEqual({ orphan: 3 })
  const { out } = await run('queue', 'workers')
  expect(out).toMatch(/earlier release\) +active .* limited/)
  expect(out).toMatch(/earlier release\) +active .* busy/)
  expect((await workers()).filter(({ isGone, host }) => isGone && host === undefined)).toEqual([])

  await hosts.kill('old')
  await expect.poll(unserved).toEqual({ orphan: 3, limited: 2 })
})
