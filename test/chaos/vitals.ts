/** The memory and descriptors of a process, as the kernel counts them. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

export interface Vitals {
  readonly pid: number
  readonly residentMiB: number
  readonly descriptors: number
  /** Without the state files and their spare descriptors, which a new node opens only later. */
  readonly socketsAndFiles: number
}

/** Throws if the process is gone. */
export function vitals(pid: number): Vitals {
  const resident = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
  const descriptors = readdirSync(`/proc/${pid}/fd`)
  const targets = descriptors.flatMap(fd => targetOf(`/proc/${pid}/fd/${fd}`) ?? [])
  return {
    pid,
    residentMiB: Math.round(Number(resident) / 1_024),
    descriptors: descriptors.length,
    socketsAndFiles: targets.filter(isCompared).length,
  }
}

function isCompared(target: string): boolean {
  return /^(socket:|\/)/.test(target) && !/\/(state|better-sqlite3)\//.test(target)
}

/** Undefined if the descriptor has been closed meanwhile. */
function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
