/** The memory of processes once it no longer changes. */
import { readFileSync } from 'node:fs'

/** The bytes in memory (`VmRSS`), or their peak (`VmHWM`). Undefined if the process is gone, and on systems other than Linux. */
export function residentBytes(pid: number, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number | undefined {
  try {
    const line = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(
      readFileSync(`/proc/${pid}/status`, 'latin1'),
    )
    return line === null ? undefined : Number(line[1]) * 1_024
  } catch {
    return undefined
  }
}

/** Whether the last `many` values differ by at most one percent. */
export function isSettled(totals: readonly number[], many: number): boolean {
  if (totals.length < many) return false
  const last = totals.slice(-many)
  return Math.max(...last) - Math.min(...last) <= 0.01 * Math.max(...last)
}

/** Twenty seconds of looks, one per second, without a change: a node may return memory that late. */
const looks = 21
const everyMs = 1_000

export async function settledResident(pids: readonly number[], withinMs: number): Promise<number[]> {
  const until = performance.now() + withinMs
  const totals: number[] = []
  for (;;) {
    const now = pids.flatMap(pid => residentBytes(pid) ?? [])
    if (now.length < pids.length) throw new Error('the memory of a process cannot be read here')
    totals.push(now.reduce((sum, bytes) => sum + bytes, 0))
    if (isSettled(totals, looks) || performance.now() > until) return now
    await new Promise(resolve => setTimeout(resolve, everyMs))
  }
}
