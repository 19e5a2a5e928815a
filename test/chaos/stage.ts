/**
 * A stage, and its frame: each stage has its own cluster, whose data is checked at the end, and kept after a failure.
 */
import { rmSync } from 'node:fs'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster } from '../processes/cluster.fixture.ts'
import { historyFolder } from '../processes/load.fixture.ts'
import { localMembers, Nodes, type NodesOptions } from '../processes/nodes.fixture.ts'
import { random } from '../seed.ts'

export interface Stage {
  readonly name: string
  readonly summary: string
  readonly unit: 'seconds' | 'cycles' | 'trials' | 'megabytes'
  /** The size in `pnpm test:chaos`, unless an option sets it. */
  readonly long: number
  /** The size in `pnpm test all`. */
  readonly short: number
  /** Rejects if data was lost, duplicated, or wrong. `say` reports the progress. */
  run(size: number, say: Say): Promise<void>
}
export type Say = (line: string) => void

export interface Scene {
  readonly cluster: RealCluster
  /** The folder for histories. */
  readonly folder: string
  readonly say: Say
}

/** Runs a scene on a fresh cluster, and verifies the cluster's data afterwards. After a failure the data is kept. */
export async function onCluster(
  say: Say,
  scene: (scene: Scene) => Promise<void>,
  options: readonly string[] = [],
): Promise<void> {
  const cluster = await RealCluster.startWithDashboard('--faults', ...options)
  const folder = historyFolder()
  try {
    await unlessInterrupted(
      () => cluster.stop(),
      async () => {
        await scene({ cluster, folder, say })
        await cluster.mend()
        await cluster.allReady()
        await cluster.verified()
      },
    )
  } catch (error) {
    // A command of the scene may still run. That must not hide why the scene failed.
    await cluster.stop().catch((stopError: unknown) => {
      throw new AggregateError([error, stopError], `${error}; then: ${stopError}`)
    })
    say(`the data of the cluster is kept in ${cluster.data}, histories in ${folder}`)
    throw error
  }
  await cluster.destroy()
  rmSync(folder, { recursive: true })
}

/** Runs `work`. Ctrl-C ends it and cleans up. */
export async function unlessInterrupted(
  leave: () => Promise<void>,
  work: () => Promise<void>,
): Promise<void> {
  const interrupted = () => void leave().then(() => process.exit(130))
  process.once('SIGINT', interrupted).once('SIGTERM', interrupted)
  try {
    await work()
  } finally {
    process.off('SIGINT', interrupted).off('SIGTERM', interrupted)
  }
}

/** The same on nodes without a launcher, which the scene starts itself. */
export async function onNodes(
  say: Say,
  options: Omit<NodesOptions, 'members'>,
  scene: (nodes: Nodes) => Promise<void>,
): Promise<void> {
  const nodes = new Nodes({ members: localMembers(await freeBasePort()), ...options })
  try {
    await unlessInterrupted(
      () => nodes.stopAll('SIGKILL'),
      async () => {
        await scene(nodes)
        await nodes.verified()
      },
    )
  } catch (error) {
    await nodes.stopAll('SIGKILL')
    say(`the data of the nodes is kept in ${nodes.folder}`)
    throw error
  }
  await nodes.destroy()
}

export const nodeIds = ['n1', 'n2', 'n3'] as const

/** `n2` → 1: clusters count their nodes from 0. */
export function numberOf(node: string): number {
  return Number(node.slice(1)) - 1
}

/** The number of a different node. */
export function anotherThan(node: string): number {
  return (numberOf(node) + 1) % nodeIds.length
}

/** For phases that must last a while, and for events at regular times. */
export function untilTime(at: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, Math.max(0, at - performance.now())))
}

export function oneOf<T>(items: readonly T[]): T {
  const item = items[Math.floor(random() * items.length)]
  if (item === undefined) throw new Error('there is nothing to choose from')
  return item
}
