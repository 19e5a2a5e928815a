/** deploy/systemd/synod.service. No service manager runs here: the test executes the unit's command itself. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../../../cluster/src/config/tls.fixture.ts'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../../cluster/src/node/http/auth/access.ts'
import { installCommand } from '../../kubernetes/pod-runtime.ts'
import { root, until } from '../cluster.fixture.ts'

const unitFile = join(root, 'deploy/systemd/synod.service')

function setting(name: string): string | undefined {
  return new RegExp(`^${name}=(.*)$`, 'm').exec(readFileSync(unitFile, 'utf8'))?.[1]
}

test('systemd-analyze verifies the unit without a warning', () => {
  const args = ['verify', '--recursive-errors=no', unitFile]
  const { error, status, stderr } = spawnSync('systemd-analyze', args, { encoding: 'utf8' })
  expect(error, 'this test needs systemd-analyze (Debian: apt-get install systemd)').toBeUndefined()
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
})

test('the restart policy covers the exit after SIGHUP, and the node returns with its data', async () => {
  expect(['Restart', 'StartLimitIntervalSec', 'RestartPreventExitStatus'].map(setting)).toEqual([
    'always',
    '0',
    undefined,
  ])
  const folder = temporaryFolder()
  const address = `127.0.0.1:${await freeBasePort()}`
  const config = { cluster: 'shop', node: 'n1', members: { n1: address }, data: 'data', secretFile: 'secret' }
  writeFileSync(join(folder, 'node.yaml'), JSON.stringify(config))
  writeFileSync(join(folder, 'secret'), 'at least sixteen characters')
  const headers = { Authorization: `Bearer ${adminToken('at least sixteen characters')}` }
  const command = `exec ${setting('ExecStart')?.replace('/etc/synod', '.')}`
  const env = { PATH: installCommand(join(folder, 'bin')), HOME: folder }

  async function serveUntilHangup(request: RequestInit): Promise<string> {
    const node = spawn('sh', ['-c', command], { env, cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
    onTestFinished(() => void node.kill('SIGKILL'))
    await until('the node is ready', async () => (await fetch(`http://${address}/readyz`)).ok)
    const body = await (await fetch(`http://${address}/kv/kv/greeting`, { ...request, headers })).text()
    node.kill('SIGHUP')
    expect(await once(node, 'exit')).toEqual([0, null])
    return body
  }

  await serveUntilHangup({ method: 'PUT', body: '"hello"' })
  expect(await serveUntilHangup({ method: 'GET' })).toContain('hello')
})
