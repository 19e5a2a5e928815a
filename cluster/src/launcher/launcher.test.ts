/** Tests with real processes: one cluster of one node at a time. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { asOwner } from '../../../test/as-owner.fixture.ts'
import { clusterCommand } from '../config/command.ts'
import { type ClusterFlags, loadClusterConfig } from '../config/config.ts'
import type { NodeEvent } from '../node/logging/event-ring.ts'
import * as conversion from '../process/conversion-marker.ts'
import { isAlive, type ProcessId } from '../process/process-id.ts'
import { Launcher } from './launcher.ts'
import { freeBasePort } from './ports.fixture.ts'
import { readRunning } from './running.ts'

let data = ''
let launcher: Launcher | undefined
beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'synod-launcher-'))
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await launcher?.stop()
  launcher = undefined
  rmSync(data, { recursive: true })
})

async function start(flags: ClusterFlags = {}, fresh = false, file?: string): Promise<Launcher> {
  const config = loadClusterConfig(file, { nodes: 1, data, port: await freeBasePort(), ...flags }, data)
  const started = await Launcher.start(config, { fresh })
  launcher = started
  // The cluster does not wait for a slow dashboard.
  const status = () => asOwner(started.baseUrl).then(answer => answer.status)
  await expect.poll(status).toBe(200)
  return started
}

function only(of: Launcher) {
  const [node] = of.nodes
  if (node === undefined) throw new Error('there is no node')
  return node
}
function processOf(of: Launcher): ProcessId {
  const id = only(of).process
  if (id === undefined) throw new Error(`node is ${only(of).state}`)
  return id
}
const until = (condition: () => boolean, what: string) => expect.poll(condition, { message: what }).toBe(true)

describe('a local cluster', () => {
  test('runs, is described in its folder, and leaves no process and no lock behind', async () => {
    const running = await start()
    const id = processOf(running)
    expect(isAlive(id)).toBe(true)
    const view = (await (await asOwner(`${running.baseUrl}/api/cluster`)).json()) as { nodes: unknown[] }
    expect(view.nodes).toMatchObject([{ id: 'n1', state: 'ready', pid: id.pid, restarts: 0 }])
    const leaders = async () => {
      const seen = await asOwner(`${running.baseUrl}/api/views/overview`)
      const { groups } = (await seen.json()) as { groups: Record<string, { leader: string }> }
      return Object.values(groups).map(({ leader }) => leader)
    }
    // A node is ready before a leader is elected.
    await expect.poll(leaders).toEqual(['n1', 'n1', 'n1', 'n1'])
    expect(readRunning(data)).toMatchObject({
      dashboard: running.baseUrl,
      launcherUrl: running.url,
      nodes: [{ id: 'n1', process: id }],
    })
    expect(statSync(join(data, 'secret')).mode & 0o077).toBe(0)
    expect(statSync(join(data, 'cluster.json')).mode & 0o077).toBe(0)
    expect((await asOwner(`${running.baseUrl}/api/faults`)).status).toBe(404)
    await running.stop()
    expect(isAlive(id)).toBe(false)
    expect(readRunning(data)).toBeUndefined()
    expect(existsSync(join(data, 'launcher.lock'))).toBe(false)
  })

  test('[ND9] needs the token from its private file, except for the health checks and the shop', async () => {
    const running = await start()
    const { url } = only(running).spec
    const file = join(data, 'operator-token')
    const headers = { Authorization: `Bearer ${readFileSync(file, 'utf8').trim()}` }
    const statuses = (urls: readonly string[], init?: RequestInit) =>
      Promise.all(urls.map(async one => (await fetch(one, init)).status))
    const guarded = [
      `${url}/kv/kv`,
      `${url}/metrics`,
      `${running.baseUrl}/metrics`,
      `${running.url}/api/cluster`,
    ]
    expect(statSync(file).mode & 0o777).toBe(0o600)
    expect(await statuses(guarded)).toEqual([401, 401, 401, 401])
    expect(await statuses(guarded, { headers })).toEqual([200, 200, 200, 200])
    expect(await statuses([url, `${url}/readyz`, `${running.baseUrl}/healthz`])).toEqual([200, 200, 200])
    const shop = [url, running.baseUrl].map(base => `${base}/payment/create_user`)
    expect(await statuses(shop, { method: 'POST' })).toEqual([200, 200])
    await running.stop()
    const holders = readdirSync(data, { recursive: true, encoding: 'utf8' })
      .filter(name => statSync(join(data, name)).isFile())
      .filter(name => readFileSync(join(data, name)).includes(running.adminToken))
    expect(holders).toEqual(['operator-token'])
  })

  test('restarts a node that died, and reports the reason', async () => {
    const onSignal = "process.once('SIGUSR2', () => { throw new Error('no such luck') })"
    vi.stubEnv('NODE_OPTIONS', `--import data:text/javascript,${encodeURIComponent(onSignal)}`)
    const running = await start()
    const pids = [processOf(running).pid]
    for (const signal of ['SIGKILL', 'SIGUSR2'] as const) {
      process.kill(pids.at(-1) ?? 0, signal)
      await until(() => only(running).state === 'ready' && processOf(running).pid !== pids.at(-1), 'restart')
      pids.push(processOf(running).pid)
    }
    expect(only(running).status().restarts).toBe(2)
    const seen = (await (await asOwner(`${running.baseUrl}/api/events`)).json()) as NodeEvent[]
    const ofNode = seen.filter(({ actor }) => actor === 'n1')
    expect(ofNode.map(({ name, attributes }) => [name, attributes.pid ?? attributes.why])).toEqual([
      ['starts', pids[0]],
      ['ready', undefined],
      ['ended', 'killed by SIGKILL, from outside the cluster'],
      ['starts', pids[1]],
      ['ready', undefined],
      ['ended', 'exit code 70: no such luck'],
      ['starts', pids[2]],
      ['ready', undefined],
    ])
  })

  test('keeps running if it cannot write its state, but does not start then', async () => {
    const running = await start()
    const first = processOf(running)
    // Blocks the file that is written first, as a full disk would.
    mkdirSync(join(data, `cluster.json.${process.pid}`))
    process.kill(first.pid, 'SIGKILL')
    await until(() => only(running).state === 'ready' && only(running).process?.pid !== first.pid, 'restart')
    await running.stop()
    await expect(start()).rejects.toThrow('EISDIR')
    expect(readRunning(data)).toBeUndefined()
  })

  test('[ND4] restarts a node whose folder was deleted, or whose log cannot be opened', async () => {
    const running = await start()
    const restarted = async (breaks: () => void) => {
      const { pid } = processOf(running)
      breaks()
      process.kill(pid, 'SIGKILL')
      await until(() => only(running).state === 'ready' && only(running).process?.pid !== pid, 'restart')
    }
    await restarted(() => rmSync(join(data, 'n1'), { recursive: true }))
    await restarted(() => {
      rmSync(only(running).spec.logFile)
      mkdirSync(only(running).spec.logFile)
    })
  })

  test('does not restart a node with --no-restart', async () => {
    const running = await start({ restart: false })
    process.kill(processOf(running).pid, 'SIGKILL')
    await until(() => only(running).state === 'stopped', 'stopped')
    expect(only(running).detail).toBe('died of SIGKILL')
  })

  test('continues from its data, and starts empty with --fresh', async () => {
    const { cluster } = await start()
    await launcher?.stop()
    expect((await start()).cluster).toBe(cluster)
    await launcher?.stop()
    expect((await start({}, true)).cluster).not.toBe(cluster)
  })
})

test('[ND7] with two of three disks lost, a start says so, and the nodes wait for the data', async () => {
  const healthy = await start({ nodes: 3 })
  expect(healthy.running().trouble).toBeUndefined()
  await healthy.stop()
  for (const node of ['n1', 'n2']) rmSync(join(data, node), { recursive: true })
  const { trouble } = (await start({ nodes: 3 })).running()
  expect(trouble).toContain('n1 and n2 have lost their data, and too few others have it: stop n1 and n2')
})

test('a configuration file that leaves groups to the defaults keeps those of the data', async () => {
  const files = mkdtempSync(join(tmpdir(), 'synod-files-'))
  const file = (name: string, text: string) => {
    writeFileSync(join(files, name), text)
    return join(files, name)
  }
  const groups = async (running: Launcher) => {
    const answer = await asOwner(`${only(running).spec.url}/admin/groups`)
    return ((await answer.json()) as { group: string }[]).map(({ group }) => group).sort()
  }
  const first = await start({}, false, file('first.yaml', 'keyspaces: { payment: { groups: 1 } }'))
  const made = await groups(first)
  expect(made).toContain('payment.0')
  await first.stop()
  expect(await groups(await start({}, false, file('second.yaml', 'deadlineMs: 5000')))).toEqual(made)
  rmSync(files, { recursive: true })
})

describe('faults', () => {
  async function order(running: Launcher, body: object): Promise<Response> {
    return asOwner(`${running.baseUrl}/api/faults`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { 'Content-Type': 'application/json' },
    })
  }

  test('kill stays down until restart; pause and resume keep the process', async () => {
    const running = await start({ faults: true })
    const node = only(running)
    const first = processOf(running)
    expect((await order(running, { kind: 'kill', node: 'n1' })).status).toBe(200)
    await until(() => node.process === undefined, 'the launcher has noticed')
    expect([isAlive(first), node.state]).toEqual([false, 'killed'])
    expect((await order(running, { kind: 'pause', node: 'n1' })).status).toBe(409)
    await order(running, { kind: 'restart', node: 'n1' })
    await until(() => node.state === 'ready', 'restarted')
    const second = processOf(running)
    await order(running, { kind: 'pause', node: 'n1' })
    expect(stateOf(second)).toBe('T')
    expect(await (await asOwner(`${running.baseUrl}/api/faults`)).json()).toMatchObject([{ id: 'pause-n1' }])
    await asOwner(`${running.baseUrl}/api/faults`, { method: 'DELETE' })
    expect([node.state, node.process]).toEqual(['ready', second])
    expect(await (await asOwner(`${running.baseUrl}/api/faults`)).json()).toEqual([])
  })

  test('a paused node is stopped like any other node', async () => {
    const running = await start({ faults: true })
    const id = processOf(running)
    await order(running, { kind: 'pause', node: 'n1' })
    await running.stop()
    expect(isAlive(id)).toBe(false)
    // It must end properly, not be killed after a time-out.
    expect(readFileSync(only(running).spec.logFile, 'utf8')).toContain('"msg":"stopped"')
  })

  test('rules reach the node, survive its restart, and end with reset', async () => {
    const running = await start({ faults: true })
    const rules = async () => (await asOwner(`${only(running).spec.url}/admin/faults`)).json()
    await order(running, { kind: 'delay', delayMs: 5, to: 'n1', messageType: 'accept' })
    const wanted = [{ id: 'delay-1', action: 'delay', delayMs: 5, to: 'n1', messageType: 'accept' }]
    expect(await rules()).toMatchObject(wanted)
    await order(running, { kind: 'restart', node: 'n1' })
    await until(() => only(running).state === 'ready', 'restarted')
    await expect.poll(rules).toMatchObject(wanted)
    await asOwner(`${running.baseUrl}/api/faults`, { method: 'DELETE' })
    expect(await rules()).toEqual([])
  })
})

describe('an impossible start', () => {
  test('on a folder with a running cluster is refused', async () => {
    const { baseUrl } = await start()
    const again = start()
    await expect(again).rejects.toThrow(
      `a cluster is already running in ${data} (${baseUrl}); stop it with: ${clusterCommand} stop --data ${data}`,
    )
  })

  test('on a taken node port names the process that holds it, and leaves nothing running', async () => {
    const port = await freeBasePort()
    const holder = createServer()
    await new Promise<void>(resolve => holder.listen(port + 1, '127.0.0.1', resolve))
    await expect(start({ port })).rejects.toThrow(`n1: port ${port + 1} is taken`)
    expect(readdirSync(data)).toEqual([])
    await new Promise(resolve => holder.close(resolve))
    await start({ port })
  })

  test('on a taken port with --fresh keeps the data', async () => {
    const { cluster } = await start()
    await launcher?.stop()
    const port = await freeBasePort()
    const holder = createServer()
    await new Promise<void>(resolve => holder.listen(port, '127.0.0.1', resolve))
    await expect(start({ port }, true)).rejects.toThrow(`port ${port} is taken`)
    await new Promise(resolve => holder.close(resolve))
    expect((await start()).cluster).toBe(cluster)
  })

  test('with a different number of nodes than its data is refused', async () => {
    await start()
    await launcher?.stop()
    await expect(start({ nodes: 3 })).rejects.toThrow(
      `${data} was created with nodes: 1, not 3; use the same number, or use another --data, or --fresh`,
    )
  })

  test("with an invalid store reports the node's message", async () => {
    const running = await start()
    await running.stop()
    const store = join(data, 'n1', 'node.db')
    for (const suffix of ['-wal', '-shm']) rmSync(store + suffix, { force: true })
    writeFileSync(store, 'not a store '.repeat(1000))
    await expect(start()).rejects.toThrow(`n1: ${store}: not a node's store`)
    expect(readRunning(data)).toBeUndefined()
  })
})

/** In `/proc`, T means stopped. */
function stateOf({ pid }: ProcessId): string {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  return stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3)
}

test('[LV11] the start timeout does not end a node that is converting its data', async () => {
  await (await start()).stop()
  // With this folder, the node has nothing to convert, and leaves the marker in place.
  mkdirSync(join(data, 'n1', 'state'), { recursive: true })
  // The timeout passes between setting the deadline and its first check, however fast the node starts.
  const now = performance.now.bind(performance)
  let skippedMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs)
  const { isConverting } = conversion
  const check = vi.spyOn(conversion, 'isConverting').mockImplementation(folder => {
    skippedMs += 121_000
    return isConverting(folder)
  })
  onTestFinished(() => clock.mockRestore())
  onTestFinished(() => check.mockRestore())
  await expect(start()).rejects.toThrow('not ready within 120 s')
  conversion.markConversion(join(data, 'n1'))
  expect(only(await start()).status()).toMatchObject({ state: 'ready', restarts: 0 })
})
