import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root, until } from '../processes/cluster.fixture.ts'
import { checkOut, cliIn } from './released.ts'

test('[BU20] backups of 0.2.0 expire after the upgrade, but not through a new cluster of the same name', async () => {
  const released = await checkOut('d7cd9f5c')
  onTestFinished(() => rmSync(released, { recursive: true }))
  const [shared, separate] = [join(released, 'backups'), join(released, 'separate')]
  for (const folder of [shared, separate]) mkdirSync(folder)
  writeFileSync(join(released, 'secret'), 'ab'.repeat(32), { mode: 0o600 })
  const members = { n1: `127.0.0.1:${await freeBasePort()}` }
  const files = (folder = shared) => readdirSync(folder).filter(name => name.endsWith('.synod'))

  /** Runs a node until it has written three backups, and returns those that remain. */
  async function run(source: string, data: string, keep: number, folder = shared) {
    const before = files(folder)
    const added = () => files(folder).filter(name => !before.includes(name))
    const config = join(released, 'node.yaml')
    const backup = { folder, everyMs: 1_000, keep }
    writeFileSync(
      config,
      JSON.stringify({ cluster: 'shop', node: 'n1', members, data, secretFile: 'secret', backup }),
    )
    const program = cliIn(source)
    const args = [program, 'node', '--config', config]
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] })
    const exited = once(child, 'exit')
    const seen = new Set<string>()
    try {
      await until('three backups are written', async () => {
        for (const name of added()) seen.add(name)
        return seen.size >= 3
      })
    } finally {
      child.kill()
      await exited
    }
    return added()
  }

  // After a restart, the shard map in a backup may have the cluster's id.
  const old = [...(await run(released, 'production', 1_000)), ...(await run(released, 'production', 1_000))]
  // An empty data folder cannot start beside backups of its name.
  await run(root, 'fresh', 1, separate)
  const fresh = await run(root, 'fresh', 1)
  expect(files().sort()).toEqual([...old, ...fresh].sort())
  const upgraded = await run(root, 'production', 1)
  expect(files().sort()).toEqual([...fresh, ...upgraded].sort())
})
