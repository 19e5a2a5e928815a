/** `start --app`: injected faults, crashes, and deployments. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { serverAt } from '../../cluster/src/process/port-token.ts'
import { Project } from './launched-app.fixture.ts'

const allReady = ['ready', 'ready', 'ready']

async function faultsAt(port: number, token: string | undefined): Promise<Response> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  return fetch(`http://127.0.0.1:${port}/_synod/admin/faults`, { headers })
}

test('the service avoids a member with a fault, and a restarted member keeps its rules', async () => {
  const project = await Project.create()
  await project.run('--faults')
  const { port } = project
  const fault = async (...args: string[]) =>
    expect(await project.cli('fault', ...args)).toMatchObject({ code: 0 })
  const servingPorts = async () => {
    const ports = new Set<number>()
    for (let count = 0; count < 6; count++) ports.add((await project.visit()).port)
    return [...ports].sort()
  }
  expect((await faultsAt(port + 1, undefined)).status).toBe(401)

  for (const order of [
    ['kill', 'n1'],
    ['pause', 'n1'],
    ['partition', 'n1|n2,n3'],
  ]) {
    await fault(...order)
    await expect.poll(servingPorts).toEqual([port + 2, port + 3])
    await fault('reset')
    await expect.poll(servingPorts).toEqual([port + 1, port + 2, port + 3])
  }

  await fault('slow-disk', 'n2', '5')
  await fault('delay', '5', '--to', 'n2')
  await fault('restart', 'n2')
  await expect.poll(() => project.states()).toEqual(allReady)
  const rules = await (await faultsAt(port + 2, readRunning(project.data)?.adminToken)).json()
  expect((rules as { action: string }[]).map(({ action }) => action).sort()).toEqual(['delay', 'slow-disk'])

  await fault('crash', 'n3', '--at', 'accept', '--group', 'app.0')
  await project.cli('lead', 'app.0', 'n1')
  await project.visit(port + 1)
  await expect.poll(() => project.states()).toEqual(['ready', 'ready', 'killed'])
  await fault('reset')
  await expect.poll(() => project.states()).toEqual(allReady)
  expect(await project.cli('verify')).toMatchObject({ code: 0 })
})

test('without --faults, or with a copy of the environment, a member has no faults', async () => {
  const project = await Project.create({ last: 'console.log(JSON.stringify(process.env))' })
  const port = project.port + 1
  await project.run('--nodes', '1')
  expect((await project.cli('fault', 'kill', 'n1')).stderr).toContain('started without --faults')
  expect((await faultsAt(port, readRunning(project.data)?.adminToken)).status).toBe(404)
  await project.cli('stop')

  await project.run('--faults')
  expect((await faultsAt(port, readRunning(project.data)?.adminToken)).status).toBe(200)
  await project.cli('stop')
  const copied = JSON.parse(project.output('n1').trim().split('\n').at(-1) ?? '')
  // Even the launcher's pid is right, as it could be in a container.
  const env = { ...copied, SYNOD_LAUNCHER_PID: String(process.pid), SYNOD_FAULTS: '[]' }
  const deployed = spawn(process.execPath, [project.file], { env, stdio: 'ignore' })
  const exited = once(deployed, 'exit')
  onTestFinished(async () => {
    deployed.kill('SIGKILL')
    await exited
  })
  await expect.poll(async () => (await faultsAt(port, serverAt(port)?.token)).status).toBe(404)
})

test('a member that keeps crashing stays down, and status says why', async () => {
  const project = await Project.create()
  await project.run()
  project.write({ last: "throw new Error('the license has expired')" })
  await fetch(`http://127.0.0.1:${project.port + 1}/crash`).catch(() => undefined)
  await expect.poll(() => project.states()).toEqual(['stopped', 'ready', 'ready'])
  expect((await project.members())[0]?.restarts).toBe(4)
  expect((await project.cli('status')).stdout).toMatch(
    /the license has expired; not restarted after 5 failures/,
  )
  expect(project.output('n1')).toContain('asked to crash')

  project.write({})
  expect(await project.cli('upgrade', '--restart')).toMatchObject({ code: 0 })
  expect(await project.states()).toEqual(allReady)
})

test('a rolling restart deploys changed code, stops at a member that fails, and rolls back', async () => {
  const project = await Project.create()
  await project.run()
  const versionAt = async (index: number) => (await project.visit(project.port + index)).version
  const versions = () => Promise.all([1, 2, 3].map(versionAt))
  const otherPids = async () => (await project.members()).slice(1).map(({ pid }) => pid)
  project.write({ version: 'v2' })
  expect(await project.cli('upgrade', '--restart')).toMatchObject({ code: 0 })
  expect(await versions()).toEqual(['v2', 'v2', 'v2'])

  const pids = await otherPids()
  project.write({ version: 'v3', first: "throw new Error('v3 is broken')" })
  for (const _attempt of [1, 2]) {
    const { code, stderr } = await project.cli('upgrade', '--restart')
    expect([code, stderr]).toEqual([1, expect.stringMatching(/v3 is broken[\s\S]*stopped at n1/)])
    expect(await otherPids()).toEqual(pids)
  }
  expect(await project.visit()).toMatchObject({ version: 'v2', count: 4 })

  project.write({ version: 'v1' })
  expect(await project.cli('upgrade', '--restart')).toMatchObject({ code: 0 })
  expect(await versions()).toEqual(['v1', 'v1', 'v1'])

  // This version starts, and crashes when the rolling restart first asks whether it has caught up.
  const rolledBack = await otherPids()
  project.write({
    last: `const emit = server.emit
      server.emit = (name, ...args) => args[0]?.url === '/_synod/readyz' ? process.exit(3) : emit.call(server, name, ...args)`,
  })
  expect((await project.cli('upgrade', '--restart')).code).toBe(1)
  expect(await otherPids()).toEqual(rolledBack)
})
