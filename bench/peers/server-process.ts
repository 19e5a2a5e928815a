/** Runs the server program of a baseline, with a log file and without telemetry. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { owned } from '../harness/cleanup.ts'
import { waitFor } from '../harness/wait.ts'

export interface ServerProcess {
  readonly child: ChildProcess
  readonly logFile: string
}

/** The program inherits no environment, and its home is the folder of the log. */
export function startServer(
  program: string,
  args: readonly string[],
  logFile: string,
  env: NodeJS.ProcessEnv = {},
): ServerProcess {
  const [log, home] = [openSync(logFile, 'a'), dirname(logFile)]
  const child = spawn(program, args, {
    cwd: home,
    stdio: ['ignore', log, log],
    env: { HOME: home, DO_NOT_TRACK: '1', ...env },
  })
  closeSync(log)
  return { child: owned(child), logFile }
}

/** Repeats a request until it succeeds. Throws with the log if one of the servers has exited. */
export async function waitForOk(
  name: string,
  servers: readonly ServerProcess[],
  url: string,
  init?: RequestInit,
): Promise<void> {
  let problem = ''
  const isOk = async (): Promise<true | undefined> => {
    const exited = servers.find(({ child }) => (child.exitCode ?? child.signalCode) !== null)
    if (exited !== undefined) throw new Error(`${name} exited: ${readFileSync(exited.logFile, 'utf8')}`)
    try {
      const response = await fetch(url, { ...init, signal: AbortSignal.timeout(10_000) })
      problem = await response.text()
      return response.ok || undefined
    } catch (error) {
      problem = String(error)
      return undefined
    }
  }
  await waitFor(`${name} at ${url}`, 120_000, isOk, 250).catch(cause => {
    throw new Error(`${name} is not ready: ${problem}`, { cause })
  })
}
