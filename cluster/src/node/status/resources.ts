/** The resource usage of a node's process, for the `process` section of its event log (recording/NOTES.md). */

import { release } from '../../config/release.ts'
import { residentBytes } from '../metrics/resident-memory.ts'

export type ResourceUsage = {
  readonly release: string
  /** Since the previous sample. 100 is one core. */
  readonly cpuPercent: number
  readonly rssBytes: number
  /** Used by the store. */
  readonly dataBytes: number
  /** On the file system of the data folder. */
  readonly freeBytes: number
}

export function resourceSampler(
  disk: () => Pick<ResourceUsage, 'dataBytes' | 'freeBytes'>,
): () => ResourceUsage {
  let previous = cpuTime()
  return () => {
    const current = cpuTime()
    const share = (current.cpuMs - previous.cpuMs) / (current.atMs - previous.atMs)
    previous = current
    return {
      release,
      cpuPercent: Math.round(share * 1_000) / 10,
      rssBytes: residentBytes(),
      ...disk(),
    }
  }
}

function cpuTime(): { readonly cpuMs: number; readonly atMs: number } {
  const { user, system } = process.cpuUsage()
  return { cpuMs: (user + system) / 1_000, atMs: performance.now() }
}
