import fc from 'fast-check'
import { expect, test } from 'vitest'
import { SagaCommandRejected } from '../../index.ts'
import { interpreter, type Options, type Program, programs, World } from './random-programs.fixture.ts'
import { type Cluster, flows, withCluster } from './workflows.fixture.ts'

const runsPerCluster = 25

function ignoreRejection(error: unknown): false {
  if (error instanceof SagaCommandRejected) return false
  throw error
}

/** A run counts as parked if it waits for a parked child. */
async function stateOf(cluster: Cluster, key: string): Promise<string> {
  const { state = '', steps = [], waitingFor } = (await cluster.status(key)) ?? {}
  if (state === 'parked') expect(waitingFor).toContain('before the restart')
  for (const { child } of steps)
    if (child && (await stateOf(cluster, child.key)) === 'parked') return 'parked'
  return state
}

async function play(
  cluster: Cluster,
  run: string,
  { root, cancels }: Program,
  world: World,
): Promise<string> {
  await cluster.signal('go', true, { key: run })
  await cluster.start(run, { node: root, path: 'p', run })
  for (;;) {
    const cancelMs = cancels[world.execution]
    if (cancelMs)
      await cluster.sleep(cancelMs).then(() => cluster.app.sagas.cancel(flows, run).catch(ignoreRejection))
    let state = ''
    while (!['completed', 'compensated', 'parked'].includes(state))
      state = await cluster.sleep(700).then(() => stateOf(cluster, run))
    if (state !== 'compensated' || world.execution === 3) return state
    world.execution += 1
    world.seen.clear()
    await cluster.until(() => cluster.app.sagas.restart(flows, run).catch(ignoreRejection))
  }
}

async function violationsOf(cluster: Cluster, run: string, world: World, state: string): Promise<string[]> {
  const effects = [
    ...(await cluster.ledger(run)),
    ...[...world.calls.values()].flatMap(({ path, isUndone }) => (isUndone ? [] : path)),
  ]
  const countOf = (path: string) =>
    effects.filter(one => one === path).length - effects.filter(one => one === `-${path}`).length
  return [
    ...world.violations,
    ...effects.filter(path => path.startsWith('p') && countOf(path) > 1).map(path => `${path} was repeated`),
    ...[...world.seen]
      .filter(path => state === 'completed' && countOf(path) !== 1)
      .map(path => `${path} was omitted`),
  ]
}

test.for<Options & { maxParked: number }>([
  { naming: 'repeated', maxParked: 0.5 },
  { naming: 'repeated', shieldsCleanup: true, maxParked: 0.6 },
  { naming: 'unique', maxParked: 0.4 },
  { naming: 'ids', shieldsCleanup: true, maxParked: 0 },
])('[WF14, WF15, WF17, WF20, WF23] each effect happens once, or the run parks first: %o', async options => {
  const samples = fc.sample(programs, { unbiased: true })
  const restarted: Record<string, number> = { completed: 0, compensated: 0, parked: 0 }
  const failures: string[] = []
  for (let at = 0; at < samples.length; at += runsPerCluster) {
    await withCluster(
      async cluster => {
        const worlds = new Map<string, World>()
        cluster.deploy(interpreter(options, worlds, cluster.sleep))
        const runs = samples.slice(at, at + runsPerCluster).map(async (program, index) => {
          const [run, world] = [`run-${at + index}`, new World()]
          worlds.set(run, world)
          const state = await play(cluster, run, program, world)
          const violations = await violationsOf(cluster, run, world, state)
          if (violations.length > 0)
            failures.push(`${run} is ${state}: ${violations}: ${JSON.stringify(program)}`)
          if (world.execution > 0) restarted[state] = (restarted[state] ?? 0) + 1
        })
        await Promise.all(runs)
      },
      { verifiesReplay: true },
    )
  }
  const { completed = 0, compensated = 0, parked = 0 } = restarted
  const total = completed + compensated + parked
  console.log(
    `${options.naming}: ${total} of ${samples.length} runs were restarted; ${completed} completed, and ${parked} parked`,
  )
  expect(failures).toEqual([])
  expect(parked).toBeLessThanOrEqual(options.maxParked * total)
  expect(completed).toBeGreaterThan((0.9 - options.maxParked) * total)
})
