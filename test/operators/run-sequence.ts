/** Runs one sequence on real processes, checks the cluster after each step, and reports the first failure. */
import { once } from 'node:events'
import { appendFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { testSeed } from '../seed.ts'
import { longTestTimeoutMs } from '../timeouts.ts'
import { checkAccess } from './access.ts'
import { checkBallast, fillDisks } from './ballast.ts'
import { awaitConvergence, awaitHealthyStatus } from './convergence.ts'
import { Deployment, type DeploymentOptions } from './deployment.ts'
import { allNodes, applyStep, formatSteps, initialModel, type Step } from './model.ts'
import { procedures } from './procedures.ts'
import { Workload } from './workload.ts'

export function testTimeoutMsOf(steps: readonly Step[]): number {
  return Math.max(longTestTimeoutMs, steps.length * 100_000)
}

export class SequenceFailure extends Error {
  /** The logs and data of each deployment, kept for debugging. */
  readonly folders: readonly string[]

  constructor(report: string, folders: readonly string[], cause: unknown) {
    super(report, { cause })
    this.folders = folders
  }
}

/** Throws `SequenceFailure`. */
export async function runSequence(steps: readonly Step[], options: DeploymentOptions = {}): Promise<void> {
  let model = initialModel()
  let cluster = new Deployment(model, options)
  const { folder } = cluster
  const folders = [folder]
  const workload = new Workload({
    url: node => cluster.url(node),
    get token() {
      return cluster.token
    },
    mayBeFull: options.isConstrained,
  })
  // Expires before the test's timeout, so that a hanging command also gets a report and leaves no nodes running.
  const deadline = AbortSignal.timeout(testTimeoutMsOf(steps) - 60_000)
  const expired = once(deadline, 'abort')
  const issuedTokens = new Map<string, string>()
  let backupFile = ''
  let strains = 0

  function redeploy(): Deployment {
    cluster = new Deployment(model, options)
    folders.push(cluster.folder)
    return cluster
  }

  async function phase(name: string, action: () => Promise<unknown>): Promise<void> {
    appendFileSync(join(folder, 'steps.log'), `${new Date().toISOString()} ${name}\n`)
    try {
      await Promise.race([action(), expired.then(() => deadline.throwIfAborted())])
    } catch (cause) {
      const status = await cluster.cli('status').catch(String)
      const report = [
        `${name} failed with seed ${testSeed}: ${cause}`,
        `replay: SYNOD_TEST_STEPS='${formatSteps(steps)}' npx -y pnpm unit --config test/processes/vitest.config.ts operators-${options.isConstrained ? 'constrained' : 'fixed'}`,
        `logs and data: ${folders.join(' ')}`,
        status,
      ]
      throw new SequenceFailure(report.join('\n'), folders, cause)
    }
  }

  /** Fills the disks before the first check. Before each later one, another node runs out of descriptors. */
  async function strain(): Promise<void> {
    if (cluster.constraints === undefined) return
    if (strains++ === 0) return cluster.constraints.atFullSpeed(() => fillDisks(cluster))
    const nodes = allNodes(model)
    await workload.during(model.keyspaces, () =>
      cluster.exhaustDescriptors(nodes[strains % nodes.length] ?? ''),
    )
  }

  async function check(): Promise<void> {
    await strain()
    await checkAccess(cluster, model, issuedTokens)
    await workload.during(model.keyspaces, () => awaitConvergence(cluster, model))
    await awaitHealthyStatus(cluster, model)
    await workload.check(model.keyspaces)
    for (const node of model.readReplicas) await workload.checkReadReplica(cluster.url(node), model.keyspaces)
  }

  try {
    if (steps[0]?.action !== 'startWithVr') await phase('bootstrap', () => cluster.bootstrap().then(check))
    for (const [index, step] of steps.entries()) {
      const before = model
      model = applyStep(before, step)
      if (step.action === 'backup') backupFile = join(folder, `step-${index + 1}.synod`)
      const context = { cluster, workload, before, after: model, backupFile, issuedTokens, redeploy }
      await phase(`step ${index + 1} (${formatSteps([step])})`, () =>
        procedures[step.action](context, step.args).then(check),
      )
    }
    await cluster.constraints?.atFullSpeed(() => phase('ballast', () => checkBallast(cluster)))
    await phase('verify', () => cluster.cli('verify', '--wait', '60'))
  } finally {
    await cluster.close()
  }
  for (const path of folders) rmSync(path, { recursive: true })
}
