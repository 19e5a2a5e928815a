/** Finds the exit reason of a node's process, where only the operating system or the log's tail has it. */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { readOrEmpty } from '../process/port-holder.ts'

const tailBytes = 16_384

/** `status`: the signal, or the exit code as text. `killsBefore`: `memoryKills()` when the process started. */
export function exitReason(status: string, logFile: string, killsBefore: number): string {
  if (status === 'SIGKILL' && memoryKills() > killsBefore) {
    return 'out of memory: the system killed it'
  }
  const aborted = status === 'SIGABRT' || status === 'exit code 134'
  if (aborted && readTail(logFile).includes('heap out of memory')) return 'out of memory: its heap was full'
  return status === 'SIGKILL' ? 'killed by SIGKILL, from outside the cluster' : status
}

/** The number of out-of-memory kills on this machine, or 0 if it is unavailable. */
export function memoryKills(): number {
  return Number(/^oom_kill (\d+)$/m.exec(readOrEmpty('/proc/vmstat'))?.[1] ?? 0)
}

function readTail(path: string): string {
  let file: number
  try {
    file = openSync(path, 'r')
  } catch {
    return ''
  }
  try {
    const bytes = Buffer.alloc(tailBytes)
    const length = readSync(file, bytes, 0, tailBytes, Math.max(0, fstatSync(file).size - tailBytes))
    return bytes.toString('utf8', 0, length)
  } finally {
    closeSync(file)
  }
}
