/**
 * The process that owns a test's cluster: its ports, its folder and its launcher. It removes them when the connection to
 * the Playwright worker closes. It is a separate process because a killed worker runs no teardown, and a paused node
 * notices nothing.
 */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { reservePorts } from './ports.ts'

export type SupervisorMessage =
  | { readonly type: 'started'; readonly data: string; readonly summary: string }
  | { readonly type: 'failed'; readonly message: string }

const [program = '', ...startArgs] = process.argv.slice(2)
const ended = new AbortController()
const end = new Promise(resolve => ended.signal.addEventListener('abort', resolve))
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => ended.abort())
if (!process.connected) ended.abort()

function report(message: SupervisorMessage): Promise<unknown> {
  return new Promise(resolve => process.send?.(message, undefined, undefined, resolve))
}

/** Settles only after the command has exited, so that an interrupted start cannot overtake the cleanup. */
function synod(args: readonly string[], signal?: AbortSignal): Promise<string> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const child = execFile(process.execPath, [program, ...args], (error, stdout, stderr) =>
      error ? reject(new Error(stderr.trim() || stdout.trim() || error.message)) : resolve(stdout),
    )
    signal?.addEventListener('abort', () => child.kill('SIGTERM'))
  })
}

const folder = mkdtempSync(join(tmpdir(), 'synod-test-'))
const data = join(folder, 'data')
try {
  const { base } = await reservePorts(process.env.SYNOD_TEST_PORTS)
  const args = ['start', '--detach', '--json', '--port', String(base), '--data', data, ...startArgs]
  await report({ type: 'started', data, summary: await synod(args, ended.signal) })
  await end
} catch (error) {
  await report({ type: 'failed', message: (error as Error).message })
} finally {
  await synod(['stop', '--data', data])
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
}
process.exit()
