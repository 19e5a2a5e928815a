/**
 * The process of the dashboard, which owns the base port. It is supervised like a node, but the cluster runs on without
 * it.
 */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ClusterConfig } from '../config/config.ts'
import { Failure } from '../process/failure.ts'
import { dashboardFlags } from '../process/node-flags.ts'
import { baseUrl } from './addresses.ts'
import type { DashboardSettings } from './dashboard-settings.ts'
import { dashboardFiles } from './data/dashboard-files.ts'
import { dashboardFile, dashboardFolder } from './data/data-folder.ts'
import { NodeProcess, type NodeSpec, type Note, ownProgram } from './node-process.ts'
import { stillStarting, writeJson } from './running.ts'

/** Started by its path: this package imports no code of the dashboard, and an installation may lack it. */
export const dashboardProgram = fileURLToPath(new URL('../../../dashboard/server/main.ts', import.meta.url))

/** It has a lower priority than the nodes, so on a busy machine it listens long after they are ready. */
const settledWithinMs = 60_000

type Place = Pick<ClusterConfig, 'host' | 'port' | 'data' | 'tls'>

export class Dashboard {
  /** Undefined if the dashboard is disabled or not installed. */
  readonly child: NodeProcess | undefined
  readonly #isDisabled: boolean
  readonly #configure: () => void
  #settled = Promise.withResolvers<void>()
  #isOverdue = false
  /** The first message about a taken port: the next one is for a cluster that already runs. */
  #taken: string | undefined

  constructor(
    program: string | false,
    config: Place,
    settings: () => DashboardSettings,
    changed: () => void,
    note: Note,
  ) {
    this.#isDisabled = program === false
    this.#configure = () => {
      mkdirSync(dashboardFolder(config.data), { recursive: true, mode: 0o700 })
      writeJson(dashboardFile(config.data), settings())
    }
    if (program === false || !existsSync(program)) return
    const heard = (dashboard: NodeProcess) => {
      if (dashboard.isPortTaken) this.#taken ??= dashboard.detail
      if (dashboard.state !== 'starting') {
        this.#isOverdue = false
        this.#settled.resolve()
      }
      changed()
    }
    this.child = new NodeProcess(specOf(program, config, this.#configure), heard, note)
  }

  /** The reason why nothing answers at the base port. It follows the word "dashboard". */
  get problem(): string | undefined {
    if (this.#isDisabled) return 'is disabled by --no-dashboard'
    if (this.child === undefined) {
      return 'is not installed (dashboard/server is missing): the cluster runs without it'
    }
    const { state, detail } = this.child
    if (this.#isOverdue) return stillStarting
    if (state === 'ready' || state === 'starting') return undefined
    return detail === '' ? `is ${state}` : detail
  }

  start(): void {
    // The settings of an earlier start name a launcher that is gone. The file is needed without a dashboard too,
    // because `synod token` and the next start read it.
    this.#configure()
    this.child?.start()
  }

  /**
   * Waits until it answers, has failed, or is no longer wanted. A failure is no reason to end nodes that serve, except for a taken port: the user
   * can choose another one now, and not later.
   */
  async settled(end: AbortSignal, withinMs = settledWithinMs): Promise<void> {
    if (this.child === undefined || end.aborted) return
    if (this.child.state === 'starting' && this.#taken === undefined) {
      // An earlier attempt may have failed while the nodes were starting.
      this.#settled = Promise.withResolvers()
      const timer = setTimeout(this.#settled.resolve, withinMs)
      end.addEventListener('abort', () => this.#settled.resolve(), { once: true })
      await this.#settled.promise
      clearTimeout(timer)
      this.#isOverdue = this.child.state === 'starting'
    }
    if (this.#taken !== undefined) throw new Failure(this.#taken)
  }
}

function specOf(program: string, config: Place, configure: () => void): NodeSpec {
  const folder = dashboardFolder(config.data)
  const configFile = dashboardFile(config.data)
  return {
    id: 'dashboard',
    program: ownProgram({ file: program, configFile, flags: dashboardFlags }),
    url: baseUrl(config),
    configure,
    logFile: join(folder, dashboardFiles.log),
    listen: { host: config.host, port: config.port },
    restart: true,
  }
}
