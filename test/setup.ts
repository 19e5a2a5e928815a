/** Runs before each Vitest file: seeds the property tests, and sets the default timeout of `vi.waitFor`. */
import fc from 'fast-check'
import { vi } from 'vitest'
import { testSeed } from './seed.ts'
import { pollTimeoutMs } from './timeouts.ts'

// An empty or misspelled count would let a randomized test pass without running a case.
for (const name of ['SYNOD_PROPERTY_RUNS', 'SEEDS', 'TX_SEEDS', 'FUZZ_RUNS', 'BIT_STEP']) {
  const value = process.env[name]
  if (value !== undefined && !/^[1-9]\d*$/.test(value))
    throw new Error(`${name} must be a positive integer, not "${value}"`)
}

fc.configureGlobal({
  seed: Number(process.env.SYNOD_PROPERTY_SEED ?? testSeed),
  numRuns: Number(process.env.SYNOD_PROPERTY_RUNS ?? 100),
})

type WaitOptions = NonNullable<Parameters<typeof vi.waitFor>[1]>

function withTimeout(options: WaitOptions = {}): WaitOptions {
  return typeof options === 'number' ? options : { timeout: pollTimeoutMs, ...options }
}

// Vitest has no setting for these two, and its default is one second. The files of a worker may share one `vi`.
const configured = Symbol.for('synod.waitTimeout')
if (!(configured in vi)) {
  const { waitFor, waitUntil } = vi
  vi.waitFor = (callback, options) => waitFor(callback, withTimeout(options))
  vi.waitUntil = (callback, options) => waitUntil(callback, withTimeout(options))
  Object.assign(vi, { [configured]: true })
}
