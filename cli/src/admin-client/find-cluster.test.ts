/** Where a command sends a token that it has found by itself. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type RunningCluster, writeRunning } from '@synod/cluster/launcher/running.ts'
import { leaveToken } from '@synod/cluster/process/port-token.ts'
import { type ProcessId, processId } from '@synod/cluster/process/process-id.ts'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { findCluster, getJson, serverUrl, tokenOf } from './find-cluster.ts'
import { clientNodes, setEntryPoints } from './node-routes.ts'

let home: string
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'synod-home-'))
  vi.stubEnv('HOME', home)
  vi.stubEnv('SYNOD_TOKEN', undefined)
})
afterEach(() => {
  setEntryPoints([])
  vi.unstubAllEnvs()
  rmSync(home, { recursive: true, force: true })
})

const hosts = ['127.0.0.1', '127.0.0.2', '[::1]', '10.0.0.5', 'example.org']

test.each([
  ['127.0.0.1', ['127.0.0.1'], 'http://127.0.0.1:8001'],
  ['::1', ['[::1]'], 'http://[::1]:8001'],
  ['0.0.0.0', ['127.0.0.1', '127.0.0.2'], 'http://127.0.0.1:8001'],
  ['::', ['127.0.0.1', '127.0.0.2', '[::1]'], 'http://127.0.0.1:8001'],
  ['10.0.0.5', ['10.0.0.5'], 'http://localhost:8001'],
])('[ND12] the token of a server on %s goes only to %j', (address, trusted, localhost) => {
  onTestFinished(leaveToken({ address, port: 8001 }, 'secret', reason => expect.unreachable(reason)))
  expect(hosts.filter(host => tokenOf(`http://${host}:8001`) === 'secret')).toEqual(trusted)
  expect(serverUrl('http://localhost:8001')).toBe(localhost)
})

test('[ND12] the token of a data folder does not go to the port of a process that has exited', async () => {
  const received: unknown[] = []
  const server = createServer(({ headers }, response) =>
    response.end(`${received.push(headers.authorization)}`),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const other = 'http://127.0.0.1:1'
  const [alive, exited] = [processId(process.pid), { pid: 0, began: '' }]
  const record = (first: ProcessId, more: Partial<RunningCluster> = {}) => {
    const nodes = [
      { id: 'n1', url, process: first },
      { id: 'n2', url: other, process: alive },
    ]
    const running = { nodes, launcher: alive, launcherUrl: other, adminToken: 'secret', ...more }
    writeRunning(home, running as RunningCluster)
  }

  record(exited)
  const { nodes, token } = await findCluster({ data: home })
  await expect(getJson(`${url}/admin/status`, token)).rejects.toThrow('its process is not running')
  expect((await clientNodes(nodes, token)).map(node => node.url)).toEqual([other, other])
  record(alive, { nodes: [], launcher: exited, launcherUrl: url })
  await expect(getJson(`${url}/api/cluster`, token)).rejects.toThrow('its process is not running')
  expect(received).toEqual([])

  record(alive)
  await getJson(`${url}/admin/status`, token)
  expect(received).toEqual(['Bearer secret'])
})
