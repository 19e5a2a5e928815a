/**
 * The limit of V8's old generation, which holds the data. V8 reports only the sum of it and three semi-spaces,
 * whose size is a power of two that depends on the memory, the version and the flags.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { type ResourceLimits, resourceLimits } from 'node:worker_threads'
import { memoryLimitBytes } from '../../process/node-flags.ts'

export interface HeapSettings {
  /** Both generations. */
  readonly totalBytes: number
  readonly memoryBytes: number
  /** If a flag is repeated, the last one applies. */
  readonly flags: string
  readonly v8Major: number
  /** Empty in the main thread. */
  readonly worker: ResourceLimits
}

const mb = 2 ** 20

export function oldLimitBytes(settings: HeapSettings = currentSettings()): number {
  const { totalBytes, memoryBytes, flags, v8Major, worker } = settings
  const totalMb = totalBytes / mb
  // A setting counts only if it explains the total: NODE_OPTIONS may have changed since the start, and flags that a
  // worker cannot see override its resource limits.
  const configuredMb = [flagValue(flags, 'max-old-space-size'), worker.maxOldGenerationSizeMb].find(
    oldMb => oldMb !== undefined && Number.isInteger(Math.log2((totalMb - oldMb) / 3)),
  )
  if (configuredMb !== undefined) return configuredMb * mb
  const oldMbWith = (semiMb: number): number => totalMb - 3 * 2 ** Math.ceil(Math.log2(semiMb))
  const semiMb = flagValue(flags, 'max-semi-space-size')
  if (semiMb !== undefined && oldMbWith(semiMb) > 0) return oldMbWith(semiMb) * mb
  const youngMb = worker.maxYoungGenerationSizeMb ?? 3 * defaultSemiMb(memoryBytes / mb, v8Major)
  // With settings that are unknown here, such as --max-heap-size, the young generation is the smaller part.
  return Math.max(oldMbWith(youngMb / 3), totalMb / 2) * mb
}

/** The usage of the old generation, including garbage. */
export function oldUsedBytes(): number {
  return getHeapSpaceStatistics().reduce(
    (sum, space) => sum + (space.space_name.startsWith('new_') ? 0 : space.space_used_size),
    0,
  )
}

/** Before rounding. Node 22 has V8 12, and Node 24 has V8 13. */
function defaultSemiMb(memoryMb: number, v8Major: number): number {
  if (memoryMb <= 512) return 1
  return Math.min(memoryMb, 4096) / (v8Major < 13 ? 256 : 64)
}

/** Zero selects V8's default. */
function flagValue(flags: string, name: string): number | undefined {
  const matches = flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}="?(\\d+)`, 'g'))
  return Number([...matches].at(-1)?.[1]) || undefined
}

function currentSettings(): HeapSettings {
  return {
    totalBytes: getHeapStatistics().heap_size_limit,
    memoryBytes: memoryLimitBytes(),
    flags: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
    v8Major: Number.parseInt(process.versions.v8, 10),
    worker: resourceLimits,
  }
}
