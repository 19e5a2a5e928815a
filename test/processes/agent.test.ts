/** The agent example as real processes. The server is killed during a model call and during an approval. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-agent-'))
const port = await freeBasePort()
const output: string[] = []
let server: ChildProcess | undefined

async function kill() {
  if (server?.kill('SIGKILL')) await once(server, 'exit')
}

const run = (file: string, env: object = {}) =>
  spawn(process.execPath, [join(root, 'library/examples/agent', file)], {
    cwd: folder,
    env: { ...process.env, PORT: `${port}`, ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  })

async function restart(tokenMs: number) {
  await kill()
  const child = run('server.ts', { MOCK_TOKEN_MS: `${tokenMs}` })
  server = child
  const lines = createInterface(child.stdout).on('line', line => output.push(line))
  await Promise.race([once(lines, 'line'), once(child, 'exit')])
  expect(child.exitCode).toBeNull()
}

afterAll(async () => {
  await kill()
  rmSync(folder, { recursive: true })
})

test('[WF10, LQ60] a client follows the tokens through kill -9, and each turn is debited once', async () => {
  // The mock model stalls after its first token, so the first kill interrupts its call.
  await restart(3_600_000)
  const client = run('ask.ts')
  onTestFinished(() => void client.kill())
  const closed = once(client, 'close')
  let text = ''
  client.stdout.on('data', chunk => {
    text += chunk
  })
  await expect.poll(() => text, { timeout: 60_000 }).toBe('I')
  await restart(1)
  await expect.poll(() => text, { timeout: 60_000 }).toContain('[y/n]')
  await restart(1)
  client.stdin.write('y\n')
  expect(await closed).toEqual([0, null])
  expect(text.replace(/^I \(interrupted\)\n/, '').split('\n')).toEqual([
    'I am a mock model, and will search first.',
    'May I mail the result?',
    'Allow sendMail? [y/n] ',
    'The mail was sent.',
    'completed; 7 credits are left',
    '',
  ])
  await expect.poll(() => output.filter(line => line.startsWith('mock mail'))).toHaveLength(1)
})
