/** The ports for the clusters of tests. */
import { createServer } from 'node:net'

/** Outside the range that the system uses for connections: `SYNOD_TEST_PORTS=20000-29999`. */
const [firstPort, lastPort] = (process.env.SYNOD_TEST_PORTS ?? '20000-29999').split('-').map(Number) as [
  number,
  number,
]

/**
 * Test files that run side by side use separate ports: while a test restarts its cluster, no other may take its port.
 * Vitest and Playwright both number their workers.
 */
const lanes = 4
const lane = Number(process.env.VITEST_POOL_ID ?? process.env.TEST_PARALLEL_INDEX ?? 0) % lanes
const perLane = Math.floor((lastPort + 1 - firstPort) / 10 / lanes)

/**
 * Counts through the lane, because a test may take several ports before it listens on any. The start depends on the
 * process, so that two test runs on one machine do not compete for the same ports.
 */
let counter = process.pid * 37

/** A base port with seven free ports above it. */
export async function freeBasePort(): Promise<number> {
  for (let tries = 0; tries < perLane; tries++) {
    const base = firstPort + 10 * (lanes * (counter++ % perLane) + lane)
    // `synod/playwright` reserves a block by listening on its last port.
    const free = await Promise.all([0, 1, 2, 3, 4, 5, 6, 7, 9].map(offset => isFree(base + offset)))
    if (free.every(Boolean)) return base
  }
  throw new Error(`no free ports from ${firstPort} to ${lastPort}; set SYNOD_TEST_PORTS to another range`)
}

export function isFree(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const probe = createServer()
    probe.once('error', () => resolve(false))
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)))
  })
}
