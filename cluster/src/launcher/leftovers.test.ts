/** On a system without `/proc`, such as macOS. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { isAlive, type ProcessId, processId, signal } from '../process/process-id.ts'
import { endLeftovers } from './leftovers.ts'
import { writeJson } from './running.ts'

vi.mock('node:fs', async original => {
  const fs = await original<typeof import('node:fs')>()
  return {
    ...fs,
    readFileSync: (path: string) => fs.readFileSync(path.replace(/^\/proc/, '/no-proc'), 'utf8'),
  }
})

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-test-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

async function program(name: string, detached = false) {
  const child = spawn('sh', ['-c', 'read line', name, 'node.yaml'], { detached })
  onTestFinished(() => void child.kill())
  const exited = once(child, 'exit')
  await once(child, 'spawn')
  const endedBy = async () => {
    child.stdin.destroy()
    return (await exited)[1]
  }
  return { id: processId(child.pid ?? 0), endedBy }
}
const record = (id: ProcessId) => writeJson(join(folder, 'cluster.json'), { nodes: [{ process: id }] })
const node = 'cluster/src/node/main.ts'

test.each([
  ['a recorded node', 'SIGKILL', node, {}],
  ['a process that has reused the pid', null, node, { startedAtMs: 1000 }],
])('%s gets the signal %s', async (_, expected, name, change) => {
  const { id, endedBy } = await program(name)
  record({ ...id, ...change })
  await endLeftovers(folder)
  expect(await endedBy()).toBe(expected)
})

test('a process that cannot be verified is reported, and not signalled', async () => {
  const { id, endedBy } = await program(node)
  record({ pid: id.pid, began: '' })
  await expect(endLeftovers(folder)).rejects.toThrow(`cannot verify that process ${id.pid}`)
  expect(await endedBy()).toBe(null)
})

test('a zombie is gone', async () => {
  const { id } = await program(node)
  signal(id, 'SIGKILL')
  const deadline = performance.now() + 60_000
  while (isAlive(id)) expect(performance.now()).toBeLessThan(deadline)
})
