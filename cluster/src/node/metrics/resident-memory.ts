/** The resident set size, which Linux provides only through a file. */
import { lacksDescriptors } from '@synod/runtime/descriptors'

let lastBytes = 0

/** The last known value while the process has no free file descriptor. */
export function residentBytes(): number {
  try {
    lastBytes = process.memoryUsage.rss()
  } catch (error) {
    if (!lacksDescriptors(error)) throw error
  }
  return lastBytes
}
