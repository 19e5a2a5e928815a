/** A cluster that exists only for the measurement: in a temporary folder, and with its launcher in this process. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadClusterConfig } from '@synod/cluster/config/config.ts'
import { type FaultOrderInput, faultSchema } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { Launcher } from '@synod/cluster/launcher/launcher.ts'
import { freePorts, newFolder, removeFolder } from '@synod/cluster/launcher/temp-resources.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { NodeAt } from '../verify/snapshot.ts'
import { keyspacesFor } from './combinations.ts'

const readyWithinMs = 120_000
const lookMs = 50

export class OwnCluster {
  /** The node that breaks. It leads the log at first, where its loss is noticed most. */
  readonly broken = 'n1'
  readonly #launcher: Launcher
  readonly #folder: string

  static async start(nodes: number, givenPort: number | undefined): Promise<OwnCluster> {
    const folder = newFolder('quorum')
    try {
      const port = givenPort ?? (await freePorts(nodes + 1))
      const file = join(folder, 'cluster.yaml')
      const settings = { nodes, port, faults: true, shop: false, data: 'data' }
      // JSON is valid YAML.
      writeFileSync(file, JSON.stringify({ ...settings, keyspaces: keyspacesFor(nodes) }))
      // No dashboard: nobody looks, and it would take processor time from the nodes.
      const launcher = await Launcher.start(loadClusterConfig(file, {}, folder), {
        fresh: false,
        dashboard: '',
      })
      return new OwnCluster(launcher, folder)
    } catch (error) {
      removeFolder(folder)
      throw error
    }
  }

  private constructor(launcher: Launcher, folder: string) {
    this.#launcher = launcher
    this.#folder = folder
  }

  get nodes(): NodeAt[] {
    return this.#launcher.nodes.map(({ spec: { id, url } }) => ({ id, url }))
  }

  async fault(order: FaultOrderInput): Promise<void> {
    await this.#launcher.faults?.cause(faultSchema.parse(order))
  }

  /** Undoes all faults, and waits until every node takes part again. */
  async mend(stop: AbortSignal): Promise<void> {
    await this.#launcher.faults?.reset()
    const deadline = performance.now() + readyWithinMs
    while (!stop.aborted && this.#launcher.nodes.some(({ state }) => state !== 'ready')) {
      if (performance.now() > deadline) throw new Failure(`${this.broken} did not become ready again`)
      await new Promise(resolve => setTimeout(resolve, lookMs))
    }
  }

  async stop(): Promise<void> {
    await this.#launcher.stop()
    removeFolder(this.#folder)
  }
}
