/** [LV11] A node touches a file while it converts its data folder, so that local commands keep waiting for it. */
import { rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** A marker that is older belongs to a node that has crashed or stalled. */
const maxAgeMs = 120_000

function markerIn(folder: string): string {
  return join(folder, 'node.db.converting')
}

export function markConversion(folder: string): void {
  writeFileSync(markerIn(folder), '', { mode: 0o600 })
}

export function unmarkConversion(folder: string): void {
  rmSync(markerIn(folder), { force: true })
}

export function isConverting(folder: string): boolean {
  const marker = statSync(markerIn(folder), { throwIfNoEntry: false })
  return marker !== undefined && Math.abs(Date.now() - marker.mtimeMs) < maxAgeMs
}
