/** The frame of a long trial: a fresh cluster, whose data is verified afterwards. The exit code is the verdict. */
import { RealCluster } from '../processes/cluster.fixture.ts'
import { type Say, unlessInterrupted } from './stage.ts'

/**
 * `run` returns a list of failures. Prints `passed` or `failed`, and ends the process with 0 or 1 accordingly. Ctrl-C
 * also stops the cluster.
 */
export async function tryCluster(
  run: (cluster: RealCluster, say: Say) => Promise<readonly string[]>,
  verdict: { readonly passed: string; readonly failed: string },
): Promise<void> {
  const cluster = await RealCluster.startWithDashboard()
  const prove = async () => {
    const failures = await run(cluster, line => console.log(line))
    await cluster.verified()
    for (const failure of failures) console.log(`FAILED  ${failure}`)
    console.log(failures.length === 0 ? verdict.passed : verdict.failed)
    process.exitCode = failures.length === 0 ? 0 : 1
  }
  try {
    await unlessInterrupted(() => cluster.destroy(), prove)
  } finally {
    await cluster.destroy()
  }
}
