/** Measures the resident memory of processes once it is stable. */
import { readFileSync } from 'node:fs'

/** The current (`VmRSS`) or peak (`VmHWM`) size. Undefined if the process has exited, or the system is not Linux. */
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

/** Whether the last `count` values differ by at most 1%. */
export function isStable(totals: readonly number[], count: number): boolean {
  if (totals.length < count) return false
  const last = totals.slice(-count)
  return Math.max(...last) - Math.min(...last) <= 0.01 * Math.max(...last)
}

/** Covers 20 s, because a node may release memory that late. */
const stableSamples = 21
const intervalMs = 1_000

export async function stableResidentBytes(pids: readonly number[], timeoutMs: number): Promise<number[]> {
  const deadline = performance.now() + timeoutMs
  const totals: number[] = []
  for (;;) {
    const now = pids.flatMap(pid => residentBytes(pid) ?? [])
    if (now.length < pids.length) throw new Error('the memory of a process cannot be read here')
    totals.push(now.reduce((sum, bytes) => sum + bytes, 0))
    if (isStable(totals, stableSamples) || performance.now() > deadline) return now
    await new Promise(resolve => setTimeout(resolve, intervalMs))
  }
}
