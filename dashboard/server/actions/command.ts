/** A command of the command line, as a child process that ends with this one. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { clusterProgram, trustedCaFile } from '@synod/cli/edge'
import type { Cluster } from '../cluster/cluster.ts'

export interface Command {
  /** Like Ctrl-C: the command ends when it has cleaned up. */
  stop(): void
  /** Resolves when it has ended. `problem` is its last line on stderr. */
  readonly ended: Promise<{ readonly code: number | null; readonly problem: string }>
}

/** Calls `heard` with each line of JSON that the command prints. */
export function runCommand(
  { address, adminToken }: Cluster,
  words: readonly string[],
  heard: (line: object) => void,
): Command {
  // The command notices by the IPC channel that this process is gone.
  const child = spawn(process.execPath, [clusterProgram, ...words, '--url', address], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    env: { ...process.env, SYNOD_TOKEN: adminToken, SYNOD_CA_FILE: trustedCaFile() },
  })
  let problem = ''
  eachJson(child.stdout as Readable, heard)
  createInterface(child.stderr as Readable).on('line', line => {
    problem = line
  })
  return {
    stop: () => void child.kill('SIGINT'),
    ended: new Promise(resolve => {
      child.once('error', error => resolve({ code: null, problem: error.message }))
      child.once('close', code => resolve({ code, problem }))
    }),
  }
}

/** Only whole lines: a command that is killed may leave a part of one. */
export function eachJson(output: Readable, heard: (line: object) => void): void {
  let rest = ''
  output.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) heard(JSON.parse(line) as object)
  })
}
