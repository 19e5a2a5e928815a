/** A process that its launcher no longer wants stays down, whatever it still says. One that it wants again comes back. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { NodeProcess, ownProgram } from './node-process.ts'

/** A program that says, when it is stopped, that it cannot start. */
const refusing = `
  process.on('SIGTERM', () => process.send({ type: 'refused', message: 'no' }, () => process.exit(1)))
  process.send({ type: 'ready' })
  setInterval(() => undefined, 1000)`

async function running(): Promise<NodeProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-process-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const program = join(folder, 'program.mjs')
  writeFileSync(program, refusing)
  const ready = Promise.withResolvers<void>()
  const node = new NodeProcess(
    {
      id: 'n1',
      url: '',
      program: ownProgram({ file: program, configFile: program, flags: [] }),
      configure: () => undefined,
      logFile: join(folder, 'log'),
      listen: { host: '127.0.0.1', port: 1 },
      restart: true,
    },
    ({ state }) => state === 'ready' && ready.resolve(),
    () => undefined,
  )
  node.start()
  onTestFinished(() => node.end(5000))
  await ready.promise
  return node
}

test('a node that refuses to start while it is stopped is not tried again', async () => {
  const node = await running()
  await node.stop(5000)
  expect([node.state, node.process]).toEqual(['stopped', undefined])
})

test('a node that has ended for good is not started by a fault', async () => {
  const node = await running()
  const restarted = node.stop(5000, 'restarted by a fault').then(() => node.start())
  await Promise.all([restarted, node.end(5000)])
  expect([node.state, node.process]).toEqual(['stopped', undefined])
})

test('a node that is started while its killed process still ends gets a new process', async () => {
  const node = await running()
  const killed = node.process?.pid
  node.kill()
  expect(node.pause()).toBe(false)
  node.start()
  expect(node.status()).toMatchObject({ state: 'waiting', pid: killed })
  await vi.waitUntil(() => node.state === 'ready')
  expect(node.process?.pid).not.toBe(killed)
  expect(node.status().restarts).toBe(0)
})

test.each(['kill', 'stop'])('a %s takes back the start that waits for the end of a process', async order => {
  const node = await running()
  node.kill()
  node.start()
  await (order === 'kill' ? node.kill() : node.stop(5000))
  await vi.waitUntil(() => node.process === undefined)
  expect(node.state).toBe(order === 'kill' ? 'killed' : 'stopped')
})
