/** A node that cannot start again: it waits for its port, and tries again after any other refusal. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { loadClusterConfig } from '../config/config.ts'
import { Launcher } from './launcher.ts'
import type { NodeProcess, NodeState } from './node-process.ts'
import { freeBasePort } from './ports.fixture.ts'

let data = ''
let launcher: Launcher
let node: NodeProcess
beforeEach(async () => {
  data = mkdtempSync(join(tmpdir(), 'synod-port-'))
  const config = loadClusterConfig(undefined, { nodes: 1, data, port: await freeBasePort() }, data)
  launcher = await Launcher.start(config, { fresh: false })
  const [first] = launcher.nodes
  if (first === undefined) throw new Error('there is no node')
  node = first
})
afterEach(async () => {
  await launcher.stop()
  rmSync(data, { recursive: true })
})

async function isNow(state: NodeState): Promise<void> {
  await expect.poll(() => `${node.state} ${node.detail}`).toMatch(new RegExp(`^${state} `))
}
function kill(): void {
  if (node.process !== undefined) process.kill(node.process.pid, 'SIGKILL')
}

test('waits for a port that another process holds, and starts when it is free', async () => {
  const { port } = node.spec.listen
  const text = (pid: number) =>
    new RegExp(
      `^port ${port} is taken by process ${pid}: .*; stop it: n1 starts as soon as the port is free$`,
    )
  // The dashboard connects to it, and would keep it from closing.
  const holder = createServer(socket => socket.destroy())
  kill()
  // Before the node restarts a second later.
  await expect.poll(() => node.process).toBeUndefined()
  await new Promise<void>(resolve => holder.listen(port, '127.0.0.1', resolve))
  await expect.poll(() => node.detail).toMatch(text(process.pid))
  expect(node.state).toBe('waiting')

  const file = join(data, 'holder.cjs')
  writeFileSync(
    file,
    "process.once('message', (_, server) => { globalThis.kept = server; process.send('kept') })",
  )
  const other = fork(file, { execArgv: [] })
  onTestFinished(() => void other.kill('SIGKILL'))
  other.send('take', holder)
  await once(other, 'message')
  await new Promise(resolve => holder.close(resolve))
  await expect.poll(() => node.detail).toMatch(text(other.pid ?? 0))

  other.kill('SIGKILL')
  await isNow('ready')
  expect(node.status().restarts).toBe(1)
})

test('a node that refused to start comes back once the reason is solved', async () => {
  const file = join(data, 'n1', 'node.yaml')
  const config = readFileSync(file)
  writeFileSync(file, 'nod: n1')
  kill()
  await isNow('refused')
  await expect.poll(() => node.detail).toMatch(/; retrying in \d+ s$/)
  writeFileSync(file, config)
  await isNow('ready')
})
