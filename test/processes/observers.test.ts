/** Everything that only observes a cluster, above all its logs, may fail in any way. The nodes go on serving. */
import { spawn } from 'node:child_process'
import { closeSync, existsSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, main, until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let nodes: Nodes | undefined
afterEach(async () => {
  await nodes?.destroy()
  nodes = undefined
})

test('[ND1] with the disk of all logs full, one node that stops ends no other', async () => {
  nodes = new Nodes({ members: localMembers(await freeBasePort()), config: { logFile: '/dev/full' } })
  await nodes.startAll()
  await nodes.stop('n1')
  const others = ['n2', 'n3'] as const
  for (const id of others) {
    const url = nodes.url(id)
    await nodes.reaches(id, `${id} has told of the link that it lost, in vain`, async () => {
      const metrics = await (await asOwner(`${url}/metrics`)).text()
      return Number(/^synod_log_lines_lost_total (\d+)$/m.exec(metrics)?.[1]) > 2
    })
  }
  const put = await asOwner(`${nodes.url('n2')}/kv/kv/a`, { method: 'PUT', body: '1' })
  expect(put.status).toBe(200)
})

test('[ND1] a launcher with no room for its output goes on, and stops its nodes on request', async () => {
  const data = mkdtempSync(join(tmpdir(), 'synod-output-'))
  const port = await freeBasePort()
  const full = openSync('/dev/full', 'w')
  const args = [main, 'start', '--nodes', '1', '--data', data, '--port', String(port)]
  const launcher = spawn(process.execPath, args, { stdio: ['ignore', full, full] })
  const ended = new Promise(resolve => launcher.once('exit', (code, signal) => resolve(signal ?? code)))
  await until('the node is ready', async () => /"state":"ready"/.test(await nodesAt(port)))
  const [node] = readRunning(data)?.nodes ?? []
  process.kill(node?.process.pid ?? 0, 'SIGKILL')
  await until('it is ready again', async () => /"state":"ready".*"restarts":1/.test(await nodesAt(port)))
  launcher.kill('SIGTERM')
  expect(await ended).toBe(0)
  closeSync(full)
  rmSync(data, { recursive: true })
})

test('[ND1] a detached cluster goes on when the command that waits for it is ended', async () => {
  const data = mkdtempSync(join(tmpdir(), 'synod-detached-'))
  const port = await freeBasePort()
  const args = [main, 'start', '--detach', '--nodes', '1', '--data', data, '--port', String(port)]
  const command = spawn(process.execPath, args, { stdio: 'ignore' })
  await until('the launcher has begun', () => existsSync(join(data, 'launcher.lock')))
  command.kill('SIGKILL')
  await until('the node is ready', async () => (await fetch(`http://127.0.0.1:${port + 1}/readyz`)).ok)
  await until('the launcher knows', async () => (await nodesAt(port)).includes('"state":"ready"'))
  expect(await cli('stop', '--data', data)).toMatchObject({ code: 0, stderr: '' })
  rmSync(data, { recursive: true })
})

async function nodesAt(basePort: number): Promise<string> {
  const view = await asOwner(`http://127.0.0.1:${basePort}/api/cluster`)
  return JSON.stringify(((await view.json()) as { nodes: unknown }).nodes)
}
