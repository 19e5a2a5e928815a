/** A real node beside a dashboard, which may fail to start: the node does not depend on it. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { asOwner, ownerHeaders } from '../../../test/as-owner.fixture.ts'
import { type ClusterFlags, loadClusterConfig } from '../config/config.ts'
import { Dashboard, dashboardProgram } from './dashboard.ts'
import type { DashboardSettings } from './dashboard-settings.ts'
import { Launcher } from './launcher.ts'
import { freeBasePort } from './ports.fixture.ts'

let data = ''
let launcher: Launcher | undefined
beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'synod-dashboard-'))
})
afterEach(async () => {
  await launcher?.stop()
  launcher = undefined
  rmSync(data, { recursive: true })
})

async function startWith(dashboard: string | false, flags: ClusterFlags = {}): Promise<Launcher> {
  const usual = { nodes: 1, data: join(data, 'cluster'), port: await freeBasePort() }
  const config = loadClusterConfig(undefined, { ...usual, ...flags }, data)
  launcher = await Launcher.start(config, { fresh: false, dashboard })
  return launcher
}

function program(text: string): string {
  const file = join(data, 'program.mjs')
  writeFileSync(file, text)
  return file
}

async function expectToServe(started: Launcher, problem: string): Promise<void> {
  const put = await asOwner(`${started.nodes[0]?.spec.url}/kv/kv/a`, { method: 'PUT', body: '1' })
  expect(put.status).toBe(200)
  await expect.poll(() => started.running().dashboardProblem).toContain(problem)
}

test('a cluster starts without a dashboard, and says so', async () => {
  const started = await startWith(join(data, 'missing.ts'))
  const problem = 'is not installed (dashboard/server is missing): the cluster runs without it'
  await expectToServe(started, problem)
})

test('a cluster starts beside a dashboard that fails, and says so', async () => {
  const started = await startWith(program('process.exit(3)'))
  await expectToServe(started, 'died of exit code 3; restarting in ')
})

test('a dashboard that is still starting after the wait gets no link', async () => {
  const listen = { host: '127.0.0.1', port: await freeBasePort() }
  const settings = { listen } as DashboardSettings
  const nothing = () => undefined
  const slow = new Dashboard(
    program('setInterval(() => undefined, 1000)'),
    { ...listen, data },
    () => settings,
    nothing,
    nothing,
  )
  slow.start()
  expect([slow.child?.state, slow.problem]).toEqual(['starting', undefined])
  await slow.settled(new AbortController().signal, 1)
  expect(slow.problem).toBe('is still starting')
  await slow.child?.end(5000)
  expect(slow.problem).toBe('is stopped')
})

test('a start is refused if another process took the base port in the meantime', async () => {
  const lose = `
    const { listen } = JSON.parse((await import('node:fs')).readFileSync(process.argv[2], 'utf8'))
    process.send({ type: 'refused', message: 'port ' + listen.port + ' is taken by another process', takenPort: listen.port })`
  await expect(startWith(program(lose))).rejects.toThrow(/^port \d+ is taken by another process$/)
})

test('without a dashboard, the base port need not be free', async () => {
  const port = await freeBasePort()
  const other = createServer()
  onTestFinished(() => void other.close())
  await new Promise<void>(resolve => other.listen(port, '127.0.0.1', resolve))
  await expectToServe(await startWith(false, { port }), 'is disabled')
})

test('traces are also taken at --otlp-port, which must be free', async () => {
  const port = await freeBasePort()
  const otlpPort = port + 4
  await expect(startWith(dashboardProgram, { port, otlpPort: port + 1 })).rejects.toThrow(
    `${port + 1} is the port of n1; choose another port with --otlp-port`,
  )
  const holder = createServer()
  await new Promise<void>(resolve => holder.listen(otlpPort, '127.0.0.1', resolve))
  await expect(startWith(dashboardProgram, { port, otlpPort })).rejects.toThrow(
    /^port \d+ is taken by process .* or choose another port with --otlp-port$/,
  )
  await new Promise(resolve => holder.close(resolve))
  await startWith(dashboardProgram, { port, otlpPort })
  const send = async () => {
    const sent = await fetch(`http://127.0.0.1:${otlpPort}/v1/traces`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...ownerHeaders(`http://127.0.0.1:${port}`) },
      body: '{"resourceSpans":[]}',
    })
    return sent.status
  }
  expect(await send()).toBe(200)
})
