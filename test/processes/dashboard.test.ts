/** The process on the base port: it may die at any time, and never outlives the cluster. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, main, RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard()
})
afterAll(() => cluster.destroy())

function dashboardPid(): number {
  const pid = readRunning(cluster.data)?.dashboardProcess?.pid
  if (pid === undefined) throw new Error('there is no dashboard')
  return pid
}

test('the shop goes on while its dashboard is killed and started again', async () => {
  await sendSpan(cluster.dashboard)
  const pid = dashboardPid()
  process.kill(pid, 'SIGKILL')
  await until('the launcher has noticed', () => readRunning(cluster.data)?.dashboardProcess?.pid !== pid)
  const created = await fetch(`${cluster.url(0)}/payment/create_user`, { method: 'POST' })
  expect(created.status).toBe(200)
  // The command line asks the launcher itself.
  expect(await cluster.cli('status')).toMatchObject({ code: 0, stderr: '' })
  await until('the page is back', async () => (await asOwner(cluster.dashboard)).ok)
  expect(dashboardPid()).not.toBe(pid)
  const trace = await asOwner(`${cluster.dashboard}/api/traces/${traceId}`)
  expect(await trace.json()).toMatchObject({ data: [{ spans: [{ operationName: 'buy' }] }] })
  expect((await cluster.nodes()).map(({ state }) => state)).toEqual(['ready', 'ready', 'ready'])
  const { stdout } = await cluster.cli('events', '--limit', '1000')
  expect(stdout).toMatch(/dashboard exited: killed by SIGKILL, .*\n.*dashboard is ready/s)
})

test('shows nodes that have no common launcher, of which it was told one', async () => {
  const data = join(cluster.data, 'elsewhere')
  const port = await freeBasePort()
  const url = `http://127.0.0.1:${port}`
  const nodes = ['--nodes', cluster.url(1), '--secret-file', join(cluster.data, 'secret')]
  const own = spawn(process.execPath, [main, 'dashboard', ...nodes, '--data', data, '--port', String(port)])
  const ended = new Promise(resolve => own.once('exit', resolve))
  await until('it answers', async () => (await asOwner(url)).ok)
  const ready = { state: 'ready' }
  const overview = await asOwner(`${url}/api/views/overview`)
  expect(await overview.json()).toMatchObject({ nodes: { n1: ready, n2: ready, n3: ready } })
  await expect
    .poll(async () => (await cli('status', '--url', url)).stdout)
    .toMatch(/^Healthy\. 3 of 3 nodes are ready, all 4 groups have a leader.*^faults {3}off$/ms)
  expect((await cli('fault', 'heal', '--url', url)).stderr).toContain(
    'these nodes are not managed by a launcher',
  )
  let complaints = ''
  own.stderr.on('data', (data: Buffer) => {
    complaints += data.toString()
  })
  own.kill('SIGTERM')
  expect(await ended).toBe(0)
  expect(complaints).toBe('')
  expect(cluster.processes().filter(({ command }) => command.includes(data))).toEqual([])
})

test('a paused dashboard does not outlive its cluster', async () => {
  const pid = dashboardPid()
  process.kill(pid, 'SIGSTOP')
  const launcher = readRunning(cluster.data)?.launcher.pid ?? 0
  process.kill(launcher, 'SIGKILL')
  await until('only the paused process is left', () => cluster.processes().length === 1)
  await cluster.stop()
  expect(cluster.processes()).toEqual([])
})

const traceId = 'ab'.repeat(16)

/** Like the OpenTelemetry exporter of another program. */
async function sendSpan(basePort: string): Promise<void> {
  const now = `${BigInt(Date.now()) * 1_000_000n}`
  const span = { traceId, spanId: 'cd'.repeat(8), name: 'buy', startTimeUnixNano: now, endTimeUnixNano: now }
  const sent = await asOwner(`${basePort}/v1/traces`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ resourceSpans: [{ scopeSpans: [{ spans: [span] }] }] }),
  })
  expect(sent.status).toBe(200)
}
