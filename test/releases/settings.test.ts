import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster } from '../processes/cluster.fixture.ts'
import { checkOut } from './released.ts'

test('a folder of the last release keeps its settings without --config, and becomes private', async () => {
  const source = await checkOut('d7cd9f5c')
  const folder = mkdtempSync(join(tmpdir(), 'synod-settings-'))
  const data = join(folder, '.synod')
  const cluster = new RealCluster(data, await freeBasePort())
  onTestFinished(async () => {
    await cluster.destroy()
    rmSync(source, { recursive: true })
    if (!RealCluster.keepData) rmSync(folder, { recursive: true })
  })
  writeFileSync(join(folder, 'token'), '0123456789abcdef')
  const config = join(folder, 'cluster.yaml')
  writeFileSync(config, '{ nodes: 1, access: { tokenFile: token }, backup: { folder: backups } }')
  await new RealCluster(data, cluster.port, join(source, 'cluster/src/cli/main.ts')).start('--config', config)
  await cluster.stop()
  const application = join(data, 'seats', 'node.db')
  mkdirSync(join(data, 'seats'))
  writeFileSync(application, 'seats')

  for (const flags of [[], ['--fresh', '--nodes', '1']]) {
    await cluster.start(...flags)
    expect((await fetch(`${cluster.url(0)}/stock/find/1`)).status).toBe(401)
    expect((await cluster.cli('status')).stdout).toMatch(/^backup /m)
    await cluster.stop()
    const own = [...readdirSync(data), ...readdirSync(join(data, 'n1')).map(name => join('n1', name))]
    expect(own.filter(name => name !== 'seats' && statSync(join(data, name)).mode & 0o077)).toEqual([])
    expect(readFileSync(application, 'utf8')).toBe('seats')
  }
})
