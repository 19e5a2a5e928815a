import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'

test.for([
  { kind: 'methods', count: 100_000, minServed: 30_000 },
  // With the waiting calls, they exceed the share of the heap at which a node is full (FU1).
  { kind: 'methods beside 25 MB of other objects', count: 100_000, minServed: 30_000 },
  { kind: 'large arguments', count: 10_000, minServed: 1_000 },
  { kind: 'transactions', count: 60_000, minServed: 20_000 },
  { kind: 'transactions on large states', count: 600, minServed: 600 },
  { kind: 'sagas', count: 30_000, minServed: 10_000 },
])(
  '[CQ1, CQ2] a 256 MB heap survives $count concurrent $kind, and rejected ones have no effect',
  { timeout: 900_000 },
  async ({ kind, count, minServed }) => {
    const data = mkdtempSync(join(tmpdir(), 'synod-burst-'))
    onTestFinished(() => rmSync(data, { recursive: true }))
    const program = join(import.meta.dirname, 'application/burst.ts')
    const args = ['--max-old-space-size=256', program, data, kind, String(count)]
    const { served, stored } = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout)
    expect(served).toBeGreaterThanOrEqual(minServed)
    expect(stored).toBe(served)
  },
)
