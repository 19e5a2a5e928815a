/** Converts released folders to state files, and rolls back with as much data as the cluster accepts. */
import { existsSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { bytesToImport, replicaType } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { expect, onTestFinished, test } from 'vitest'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { convertData } from '../../cluster/src/node/convert-data.ts'
import { isConverting } from '../../cluster/src/process/conversion-marker.ts'
import { cli, main, until } from '../processes/cluster.fixture.ts'
import { Nodes } from '../processes/nodes.fixture.ts'
import { opened } from './archives.fixture.ts'
import { outputOf } from './commands.ts'
import { checkOut } from './released.ts'

function inspect(folder: string): { turn: number; pendingBytes: number } {
  const storage = openSqlite(folder)
  const replicas = storage.actors().filter(actor => actor.startsWith(replicaType))
  const sizes = replicas.map(actor => bytesToImport(storage.rows(actor), storage.files(actor)))
  const turn = storage.turn()
  storage.close()
  return { turn, pendingBytes: sizes.reduce((sum, size) => sum + size, 0) }
}

test('[LV10, LV11] a conversion checks the free space, yields, and commits no turn', async () => {
  const folder = join((await opened('d7cd9f5c-cluster.tar.br')).data, 'n1')
  const data = { folder, isNew: false, map: readLayout(folder) as never }
  const log = () => undefined
  const before = inspect(folder)
  await expect(convertData(data, log, { freeBytes: () => before.pendingBytes })).rejects.toThrow(
    'no data was lost: free some space',
  )
  expect(existsSync(join(folder, 'state'))).toBe(false)

  const conversion = convertData(data, log)
  expect(isConverting(folder)).toBe(true)
  await conversion
  expect([inspect(folder), isConverting(folder)]).toEqual([{ turn: before.turn, pendingBytes: 0 }, false])
})

test('[FU9, LG2, LG4, ST40] data outgrows the earlier release only after the upgrade is finalized', async () => {
  const source = await checkOut('d7cd9f5c')
  const released = join(source, 'cluster/src/cli/main.ts')
  let program = released
  const nodes = new Nodes({
    members: { n1: `127.0.0.1:${(await freeBasePort()) + 1}` },
    command: () => [process.execPath, program, 'node', '--config'],
  })
  onTestFinished(async () => {
    await nodes.destroy()
    rmSync(source, { recursive: true })
  })
  const values: string[] = []
  const url = (key: number) => `${nodes.url(0)}/kv/kv/${key}`
  async function put(key = values.length): Promise<Response> {
    const value = crypto.randomUUID().padEnd(500_000, 'x')
    const response = await fetch(url(key), { method: 'PUT', body: JSON.stringify(value) })
    if (response.ok) values[key] = value.slice(0, 36)
    return response
  }
  async function restartWith(next: string): Promise<void> {
    await nodes.stopAll('SIGKILL')
    program = next
    await nodes.startAll({ NODE_OPTIONS: '--max-old-space-size=200' })
    for (const [key, start] of values.entries()) {
      const { value } = (await (await fetch(url(key))).json()) as { value: string }
      expect([value.slice(0, 36), value.length]).toEqual([start, 500_000])
    }
  }

  await restartWith(released)
  for (const next of [main, released, main]) {
    for (let count = 0; count < 20; count++)
      for (const key of [undefined, count]) expect((await put(key)).status).toBe(200)
    await restartWith(next)
  }
  let response = await put()
  while (response.ok && values.length < 400) response = await put()
  expect(await response.json()).toMatchObject({
    status: 507,
    detail: expect.stringContaining('synod upgrade --confirm'),
  })
  expect(values.length).toBeGreaterThan(120)
  await restartWith(released)

  await restartWith(main)
  await outputOf(cli('upgrade', '--confirm', '--url', nodes.url(0)))
  // A restarted node can be just below the limit, so an accepted write does not show that the limit has ended.
  await until('the limit of the earlier release has ended', async () =>
    /^synod_rollback_heap_bytes\S* 0$/m.test(await (await fetch(`${nodes.url(0)}/metrics`)).text()),
  )
  await until('writes are accepted again', async () => (await put()).ok)
  while (values.length < 450) {
    response = await put()
    expect(response.status, await response.text()).toBe(200)
  }
  await restartWith(main)
  expect(statSync(join(nodes.data('n1'), 'node.db')).size).toBeLessThan(64 << 20)
})
