/** For commands that write data to standard output or to a file. */
import { fstatSync, writeFileSync } from 'node:fs'
import { isIgnored } from '@synod/cluster/process/hangup.ts'

export function isStdout(name: string): boolean {
  return ['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'].includes(name)
}

export async function writeToStdout(bytes: Uint8Array): Promise<void> {
  // For a file, `process.stdout` ignores a short write, such as the last one before the disk is full.
  if (fstatSync(1).isFile()) return writeFileSync(1, bytes)
  return new Promise((done, fail) => process.stdout.write(bytes, error => (error ? fail(error) : done())))
}

const cleanupTimeoutMs = 10_000

/** Lets `work` clean up before a signal ends the process. Package runners may deliver the signal twice. */
export async function interruptible<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const names = (['SIGINT', 'SIGTERM', 'SIGHUP'] as const).filter(name => !isIgnored(name))
  const controller = new AbortController()
  const abort = (name: NodeJS.Signals) => {
    controller.abort(name)
    // The target may be on a share that hangs.
    setTimeout(() => process.kill(process.pid, 'SIGKILL'), cleanupTimeoutMs)
  }
  for (const name of names) process.on(name, abort)
  try {
    return await work(controller.signal)
  } finally {
    for (const name of names) process.off(name, abort)
    if (controller.signal.aborted) process.kill(process.pid, controller.signal.reason)
  }
}
