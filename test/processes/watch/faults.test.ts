/** Subscriptions on a real member that is cut off, or whose disk stalls. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { findProgram } from '../../programs.ts'
import { HostCluster } from '../hosts.fixture.ts'

async function start() {
  const program = join(import.meta.dirname, 'host.fixture.ts')
  const cluster = new HostCluster(await freeBasePort(), program, { handlersFor: () => ({}) })
  await cluster.bootstrap()
  const ask = (host: string, name: string) => cluster.host(host).request(name)
  const expectView = (host: string, price: unknown, isStale = false) =>
    expect.poll(() => ask(host, 'view')).toEqual({ price, isStale })
  return { cluster, ask, expectView }
}

test('[WS3] a member that is cut off marks its subscription until it has caught up', async () => {
  const { cluster, ask, expectView } = await start()
  await Promise.all([ask('n3', 'follow'), cluster.startWorker('client')])
  await expectView('n3', await ask('n1', 'raise'))
  await ask('n3', 'isolate')
  await expectView('client', await ask('n1', 'raise'))
  await expectView('n3', 1, true)
  await ask('n3', 'heal')
  await expectView('n3', 2)
})

test('[WS2] a member with a stalled disk continues its subscription from another member', async () => {
  const { cluster, ask, expectView } = await start()
  const [library, trigger] = [join(cluster.folder, 'stall.so'), join(cluster.folder, 'stalled')]
  const compiler = findProgram(['cc', 'gcc', 'clang'], 'CC') ?? assert.fail('this test needs a C compiler')
  // Once the trigger file exists, every fsync takes an hour.
  const delay = `-DDELAY_MS=(access("${trigger}", F_OK) == 0 ? 3600000 : 0)`
  execFileSync(compiler, [
    '-shared',
    '-fPIC',
    delay,
    '-o',
    library,
    join(import.meta.dirname, '../../runner/fsync-delay.c'),
  ])
  await cluster.kill('n3')
  vi.stubEnv('LD_PRELOAD', library)
  await cluster.startMember('n3').finally(vi.unstubAllEnvs)
  await ask('n3', 'follow')
  await expectView('n3', await ask('n1', 'raise'))
  // A stall while the first state files are created would block the whole process.
  await expect.poll(() => globSync(join(cluster.folder, 'n3-*/state/app.0.*.db'))).not.toEqual([])
  await expectView('n3', await ask('n1', 'raise'))
  writeFileSync(trigger, '')
  // The replica applies commands until its unwritten data reaches a limit.
  await ask('n1', 'fill')
  for (let count = 0; count < 3; count++) await expectView('n3', await ask('n1', 'raise'))
})
