/** Finds the reason why a node's process ended, where only the system or the end of the log knows it. */
import { closeSync, fstatSync, openSync, readFileSync, readSync } from 'node:fs'

const shownBytes = 16_384

/** `how`: the signal, or the exit code in words. `killsBefore`: `memoryKills()` when the process started. */
export function endCause(how: string, logFile: string, killsBefore: number): string {
  if (how === 'SIGKILL' && memoryKills() > killsBefore) {
    return 'out of memory: the system killed it'
  }
  const aborted = how === 'SIGABRT' || how === 'exit code 134'
  if (aborted && endOf(logFile).includes('heap out of memory')) return 'out of memory: its heap was full'
  return how === 'SIGKILL' ? 'killed by SIGKILL, from outside the cluster' : how
}

/** How many processes the system has killed for lack of memory. 0 where it does not tell. */
export function memoryKills(): number {
  return Number(/^oom_kill (\d+)$/m.exec(readIfThere('/proc/vmstat'))?.[1] ?? 0)
}

function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

function endOf(path: string): string {
  let file: number
  try {
    file = openSync(path, 'r')
  } catch {
    return ''
  }
  try {
    const bytes = Buffer.alloc(shownBytes)
    const length = readSync(file, bytes, 0, shownBytes, Math.max(0, fstatSync(file).size - shownBytes))
    return bytes.toString('utf8', 0, length)
  } finally {
    closeSync(file)
  }
}
