/** The memory and descriptors of a process, as the kernel counts them. */
import { readdirSync, readFileSync, statSync } from 'node:fs'

export interface Vitals {
  readonly pid: number
  readonly residentMiB: number
  readonly descriptors: number
  readonly sockets: number
}

/** Throws if the process is gone. */
export function vitals(pid: number): Vitals {
  const resident = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
  const descriptors = readdirSync(`/proc/${pid}/fd`)
  // A descriptor may be closed meanwhile.
  const isSocket = (fd: string) => statSync(`/proc/${pid}/fd/${fd}`, { throwIfNoEntry: false })?.isSocket()
  return {
    pid,
    residentMiB: Math.round(Number(resident) / 1_024),
    descriptors: descriptors.length,
    sockets: descriptors.filter(isSocket).length,
  }
}
