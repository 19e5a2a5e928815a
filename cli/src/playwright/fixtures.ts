/** The Playwright fixtures: which cluster a test gets, and what a failed test keeps of it. */
import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import {
  test as base,
  type PlaywrightTestArgs,
  type PlaywrightTestOptions,
  type PlaywrightWorkerArgs,
  type PlaywrightWorkerOptions,
  type TestInfo,
  type TestType,
} from '@playwright/test'
import { isBeforeAll, withoutCluster } from './before-all.ts'
import { type Launch, type SupervisedCluster, startCluster } from './cluster.ts'
import type { Cluster, ClusterOptions } from './types.ts'

type TestFixtures = ClusterOptions & { cluster: Cluster }
export type ClusterTest = TestType<
  PlaywrightTestArgs & PlaywrightTestOptions & TestFixtures,
  PlaywrightWorkerArgs & PlaywrightWorkerOptions
>

/** Starting and stopping do not count towards the test's timeout. The launcher gives up earlier, and says why. */
const timeout = 300_000

/** Holds the one cluster that a worker runs at a time. */
class ClusterSlot {
  #current: (SupervisedCluster & { readonly launch: Launch }) | undefined

  async acquire(launch: Launch, mayReuse: boolean): Promise<Cluster> {
    if (!mayReuse || !isDeepStrictEqual(this.#current?.launch, launch)) await this.clear()
    this.#current ??= { ...startCluster(launch), launch }
    return this.#current.started.catch(async error => {
      await this.clear()
      throw error
    })
  }

  async clear(): Promise<void> {
    const current = this.#current
    this.#current = undefined
    await current?.stop()
  }
}

/** `program`: the file of the `synod` command. */
export function createTest(program: string): ClusterTest {
  const test = base.extend<TestFixtures, { _clusterSlot: ClusterSlot }>({
    // All options are test-scoped, because Playwright rejects a worker-scoped option in `describe`.
    app: [undefined, { option: true }],
    nodes: [undefined, { option: true }],
    env: [{}, { option: true }],
    faults: [true, { option: true }],
    startArgs: [[], { option: true }],
    reuseCluster: [false, { option: true }],
    _clusterSlot: [
      // biome-ignore lint/correctness/noEmptyPattern: Playwright requires a destructuring pattern
      async ({}, use) => {
        const slot = new ClusterSlot()
        await use(slot)
        await slot.clear()
      },
      { scope: 'worker', timeout },
    ],
    cluster: [
      async ({ app, nodes, env, faults, startArgs, reuseCluster, _clusterSlot }, use, info) => {
        if (!reuseCluster && isBeforeAll(info)) return withoutCluster(use)
        const args = [
          ...(app === undefined ? [] : ['--app', app]),
          ...(nodes === undefined ? [] : ['--nodes', String(nodes)]),
          ...(faults ? ['--faults'] : []),
          ...startArgs,
        ]
        const { configFile } = info.config
        const cwd = configFile ? dirname(configFile) : process.cwd()
        const startMs = Date.now()
        // For a test object of `mergeTests`, whose `use` replaces the value.
        const configured = (info.project.use as Partial<ClusterOptions>).env
        const launch = { program, args, cwd, env: { ...configured, ...env } }
        const cluster = await _clusterSlot.acquire(launch, reuseCluster)
        await use(cluster)
        const hasFailed = info.status === 'timedOut' || info.status === 'failed'
        try {
          if (hasFailed) await attachEvidence(cluster, info, startMs)
        } finally {
          const isReused = reuseCluster && !hasFailed && (await isReusable(cluster, faults, info))
          if (!isReused) await _clusterSlot.clear()
        }
      },
      { timeout },
    ],
    baseURL: ({ cluster }, use) => use(cluster.url),
  })
  return mergingEnv(test)
}

/**
 * Playwright replaces the whole value of an option, which would drop the variables that keep a program away from real
 * services. Only a fixture function receives the value that it overrides.
 */
function mergingEnv(test: ClusterTest): ClusterTest {
  const { use, extend } = test
  test.use = fixtures => {
    const added = fixtures.env
    const isValue = typeof added === 'object' && !Array.isArray(added)
    use(isValue ? { ...fixtures, env: ({ env }, provide) => provide({ ...env, ...added }) } : fixtures)
  }
  test.extend = ((fixtures: never) => mergingEnv(extend(fixtures))) as ClusterTest['extend']
  return test
}

/** A test may break its cluster permanently, and still pass. The next test then gets a new one. */
async function isReusable(cluster: Cluster, hasFaults: boolean, info: TestInfo): Promise<boolean> {
  try {
    await (hasFaults ? cluster.heal() : cluster.leader())
    return true
  } catch (error) {
    info.annotations.push({ type: 'cluster replaced', description: (error as Error).message })
    return false
  }
}

async function attachEvidence(cluster: Cluster, info: TestInfo, startMs: number): Promise<void> {
  for (const log of globSync(['*.log', '*/*.log'], { cwd: cluster.data }).sort()) {
    await info.attach(log, { path: join(cluster.data, log), contentType: 'text/plain' })
  }
  const path = info.outputPath('cluster.rec')
  try {
    await cluster.run('record', path, '--last', `${Math.ceil((Date.now() - startMs) / 1000) + 5}s`)
    info.attachments.push({ name: 'cluster.rec', path, contentType: 'application/octet-stream' })
  } catch (error) {
    await info.attach('no recording', { body: (error as Error).message })
  }
}
