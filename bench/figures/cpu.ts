/**
 * Processor time of processes. It shows the cost of an operation even if others use the cores, when a rate mostly
 * shows who was scheduled. Only on Linux; elsewhere there is no figure.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'

/** The unit of `/proc/<pid>/stat` on all current Linux systems. */
const ticksPerSecond = 100

/** The user and system seconds of all these processes since they started. Undefined if they cannot be read. */
export function cpuSeconds(pids: readonly number[]): number | undefined {
  let ticks = 0
  for (const pid of pids) {
    const own = statOf(pid)?.ticks
    if (own === undefined) return undefined
    ticks += own
  }
  return ticks / ticksPerSecond
}

/** The same for these processes and their descendants, including those that have exited. 0 if it cannot be read. */
export function treeCpuSeconds(roots: readonly number[]): number {
  const names = existsSync('/proc') ? readdirSync('/proc') : []
  const all = names.filter(name => /^\d+$/.test(name)).flatMap(name => statOf(Number(name)) ?? [])
  const tree = new Set(all.filter(({ pid }) => roots.includes(pid)))
  let ticks = 0
  for (const member of tree) {
    ticks += member.ticks + member.exitedChildTicks
    for (const other of all) if (other.parent === member.pid) tree.add(other)
  }
  return ticks / ticksPerSecond
}

interface Stat {
  readonly pid: number
  readonly parent: number
  readonly ticks: number
  readonly exitedChildTicks: number
}

function statOf(pid: number): Stat | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The name is in brackets and may contain anything. After it, user and system time are the fields 14 and 15.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return {
      pid,
      parent: Number(fields[1]),
      ticks: Number(fields[11]) + Number(fields[12]),
      exitedChildTicks: Number(fields[13]) + Number(fields[14]),
    }
  } catch {
    return undefined
  }
}
