/** A local cluster: its data folder, its processes, the launcher's own port, and a proper end. */

import { readFileSync } from 'node:fs'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { errorMessage } from '@synod/runtime/errors'
import type { EventLog } from '@synod/runtime/host'
import type { ClusterConfig } from '../config/config.ts'
import { mapOf } from '../config/shard-map.ts'
import { trustCaFile } from '../config/tls-client.ts'
import { auditFile } from '../node/admin/audit-log.ts'
import { createService, type Service } from '../node/forwarder/service.ts'
import { Access } from '../node/http/auth/access.ts'
import { RemoteTokens } from '../node/http/auth/remote-tokens.ts'
import { door, guardedServer } from '../node/http/guarded-server.ts'
import { listen } from '../node/http/listen.ts'
import { EventRing } from '../node/logging/event-ring.ts'
import { isConverting } from '../process/conversion-marker.ts'
import { writeDurably } from '../process/durable-file.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { heapFlags, nodeFlags } from '../process/node-flags.ts'
import { processId } from '../process/process-id.ts'
import { logToStderr } from '../text/printable.ts'
import { baseUrl, nodePort, reachable, servicePort, serviceUrl } from './addresses.ts'
import { memberSpec } from './application/member-spec.ts'
import { Dashboard, dashboardProgram } from './dashboard.ts'
import * as folder from './data/data-folder.ts'
import { Replacement } from './data/replacement.ts'
import { type DataOptions, prepareData } from './data/restore.ts'
import { saveSettings } from './data/saved-settings.ts'
import { explainDisk, noSpaceOn } from './disk.ts'
import { Faults } from './faults/faults.ts'
import { rulePort } from './faults/rule-port.ts'
import { type ClusterView, launcherApp } from './http.ts'
import { shutdownWarnings, uploadAllowanceMs } from './last-writes.ts'
import { endLeftovers } from './leftovers.ts'
import {
  certificateHosts,
  checkCertificates,
  ensureCertificates,
  processTls,
  scheduleRenewal,
} from './local-ca.ts'
import {
  NodeProcess,
  type NodeSpec,
  type NodeStatus,
  type Note,
  nodeProgram,
  ownProgram,
} from './node-process.ts'
import { nodeLog, nodeYaml } from './node-yaml.ts'
import { refuseTakenPorts, tryPort } from './port.ts'
import { forgetRunning, type RunningCluster, writeRunning } from './running.ts'
import { Secrets } from './secrets.ts'
import { refuseEnded } from './signals.ts'

/** Nodes first read their logs: after a million orders were prepared at once, this took them half a minute. */
const readyWithinMs = 120_000
const conversionPollMs = 5000
const stopWithinMs = 5000
const programHint =
  '\n\nThe program must call join with its server and ...optionsFromEnvironment(), listen on process.env.PORT, and keep running.'

export interface StartOptions extends DataOptions {
  /** A majority is enough, also for a new cluster. */
  readonly begin?: boolean
  /** The program of the dashboard, if it is not the usual one. With `false`, no dashboard starts. */
  readonly dashboard?: string | false
  /** Receives each line that the members of an application print. */
  readonly output?: (line: string) => void
}

export class Launcher {
  readonly config: ClusterConfig
  readonly cluster: string
  readonly nodes: NodeProcess[]
  readonly dashboard: Dashboard
  readonly secrets: Secrets
  /** Changes when the secret is rotated. */
  adminToken: string
  /** Undefined unless the cluster was started with faults. */
  readonly faults: Faults | undefined
  /** Process starts and exits, and injected faults. The event log keeps them after the launcher has exited. */
  readonly events: EventRing
  readonly tape: EventLog
  readonly #server: Server
  readonly #service: Service | undefined
  readonly #options: StartOptions
  #layout: folder.FolderLayout
  readonly #waiting = new Set<() => void>()
  #stopRenewal: (() => void) | undefined
  #stopping: Promise<void> | undefined
  /** The reason why the folder does not show the cluster's present state. */
  #unnoted: Error | undefined

  /**
   * Starts everything, and resolves when every node is ready. On an error, or if `end` is aborted before, it cleans up
   * and throws `Failure`.
   */
  static async start(
    config: ClusterConfig,
    options: StartOptions,
    end: AbortSignal = new AbortController().signal,
  ): Promise<Launcher> {
    folder.takeFolder(config.data)
    const replacement = new Replacement(config.data)
    let launcher: Launcher | undefined
    try {
      await endLeftovers(config.data)
      // A refused start leaves the folder as it was: nothing is written or removed.
      await refuseTakenPorts(config, options.dashboard !== false)
      refuseEnded(end)
      // Unusable files must not replace the settings of the last start.
      let hosts = await prepareTls(config)
      const settled = await prepareData(config, options, replacement, end)
      if (settled.tls !== config.tls) hosts = await prepareTls(settled)
      refuseEnded(end)
      launcher = new Launcher(settled, options)
      await listen(launcher.#server, '127.0.0.1', 0)
      if (launcher.#service !== undefined)
        await listen(launcher.#service.server, config.host, servicePort(config), '--service-port')
      await launcher.#startProcesses(options, end)
      await launcher.dashboard.settled(end)
      refuseEnded(end)
      folder.keepPort(config.data, config.port)
      if (config.app !== undefined) folder.keepApp(config.data, config.app)
      saveSettings(config.data)
      replacement.commit()
      if (hosts !== undefined) launcher.#stopRenewal = scheduleRenewal(config.data, hosts)
      return launcher
    } catch (error) {
      // The folder still names the processes of an earlier start, in case that they do not end.
      if (launcher === undefined) folder.releaseFolder(config.data)
      else await launcher.stop()
      throw replacement.abort(explainDisk(error, config.data))
    }
  }

  private constructor(config: ClusterConfig, options: StartOptions) {
    this.config = config
    this.#options = options
    const { dashboard = dashboardProgram, begin } = options
    this.tape = folder.openTape(config.data)
    this.events = new EventRing(this.tape)
    const layout = folder.settleLayout(config.data, config)
    this.secrets = new Secrets(folder.settleSecret(config.data), {
      processes: () => [...this.nodes, this.dashboard.child].filter(one => one !== undefined),
      changed: () => {
        const tokens = this.secrets.tokens()
        access.rekey(tokens)
        this.adminToken = tokens.admin
        this.#writeToken()
        this.#noteRunning()
      },
    })
    this.cluster = layout.cluster
    this.adminToken = this.secrets.tokens().admin
    this.#writeToken()
    const settings = () => ({
      listen: { host: config.host, port: config.port },
      tls: processTls(config),
      caFile: processTls(config)?.caFile,
      otlpPort: config.otlpPort,
      otlpBodyMiB: config.otlpBodyMiB,
      data: folder.dashboardFolder(config.data),
      launcher: this.url,
      nodes: this.nodes.map(({ spec: { id, url } }) => ({ id, url })),
      deadlineMs: config.deadlineMs,
      ...this.secrets.files(),
      tokenFile: config.tokenFile,
      hosts: config.hosts,
      requireToken: config.requireToken,
      otlp: config.otlp,
      jaeger: config.jaeger,
    })
    this.dashboard = new Dashboard(
      dashboard,
      config,
      settings,
      () => this.#noteRunning(),
      this.#noteFor('dashboard'),
    )
    this.#layout = layout
    this.nodes = [...layout.nodes, ...(layout.later ?? [])].map(id => this.#processOf(id, begin))
    const ready = (): NodeSpec[] =>
      this.nodes.filter(({ state }) => state === 'ready').map(({ spec }) => spec)
    this.#service = config.app && createService({ members: ready, adminToken: () => this.adminToken })
    if (config.faults) {
      const members = layout.nodes.map(id => ({ id }))
      const groups = Object.keys(mapOf({ members, keyspaces: layout.keyspaces }).groups)
      // A program chooses how many groups it has. They are numbered from this one on.
      if (config.app !== undefined) groups.push('app.0')
      this.faults = new Faults(
        this.nodes,
        groups,
        rulePort(() => this.adminToken),
        this.#noteFor('fault'),
      )
    }
    const audit = auditFile(folder.auditLog(config.data))
    const own = door(launcherApp(this, audit).fetch, 'admins')
    const tokens = new RemoteTokens(
      () => this.nodes.map(({ spec }) => spec.url),
      () => this.adminToken,
    )
    const access = new Access({ ...this.secrets.tokens(), tokens, audit })
    this.#server = guardedServer(access, () => own)
  }

  #writeToken(): void {
    writeDurably(folder.tokenFile(this.config.data), `${this.adminToken}\n`)
  }

  #noteFor(subject: string): Note {
    return (name, attributes) => this.events.add(Date.now(), subject, name, attributes)
  }

  #processOf(id: string, begin?: boolean): NodeProcess {
    const { config, secrets } = this
    const { app } = config
    const { output, report } = this.#options
    const layout = (): folder.FolderLayout => this.#layout
    return new NodeProcess(
      app ? memberSpec(id, { config, app, layout, secrets, begin, output, report }) : this.#specOf(id, begin),
      changed => this.#changed(changed),
      this.#noteFor(id),
    )
  }

  #specOf(id: string, begin?: boolean): NodeSpec {
    const { config } = this
    const statusPage = this.dashboard.child?.spec.url
    const { nodes, later = [] } = this.#layout
    const port = nodePort(config, [...nodes, ...later].indexOf(id))
    const own = folder.nodeFolder(config.data, id)
    const configFile = join(own, 'node.yaml')
    const configure = () => {
      folder.nodeFolder(config.data, id)
      const places = { ...this.secrets.files(), statusPage }
      writeDurably(configFile, nodeYaml(config, this.#layout, id, places))
    }
    configure()
    const url = baseUrl({ ...config, port })
    const logFile = join(own, nodeLog)
    const listen = { host: config.host, port }
    const flags = [...nodeFlags, ...heapFlags(nodes.length + later.length)]
    const program = ownProgram({ file: nodeProgram, configFile, flags, begin })
    return { id, program, url, configure, logFile, listen, restart: config.restart }
  }

  /** Starts one more node, which joins the running cluster. Resolves when it is ready. */
  async join(isReadReplica = false): Promise<NodeStatus> {
    if (isReadReplica && this.config.app)
      throw new Failure('an application has no read replicas', exitCode.usage)
    const index = this.nodes.length
    await tryPort(this.config.host, nodePort(this.config, index))
    this.#layout = folder.addNode(this.config.data, this.#layout, isReadReplica)
    const node = this.#processOf(this.#layout.later?.at(-1) as string)
    this.nodes.push(node)
    return this.#startNode(node)
  }

  /** Replaces the process of a node, or starts one that is down. Resolves when it is ready. */
  async restart(id: string): Promise<NodeStatus> {
    const node = this.node(id)
    if (node === undefined) throw new Failure(`there is no node ${id}`, exitCode.usage)
    await node.stop(stopWithinMs, 'rolling restart')
    return this.#startNode(node)
  }

  async #startNode(node: NodeProcess): Promise<NodeStatus> {
    node.start()
    let deadline = performance.now() + readyWithinMs
    while (node.state !== 'ready') {
      if (this.#hasFailed(node) || node.state === 'killed' || isHopeless(node))
        throw new Failure(whyNot(node))
      if (isConverting(join(this.config.data, node.spec.id))) deadline = performance.now() + readyWithinMs
      const left = deadline - performance.now()
      if (left <= 0) throw new Failure(`${node.spec.id} is not ready yet; see ${node.spec.logFile}`)
      await this.#change(Math.min(left, conversionPollMs))
    }
    return node.status()
  }

  /** A node of the shop that waits for its next attempt may still succeed. A program would fail in the same way. */
  #hasFailed({ state }: NodeProcess): boolean {
    return (
      state === 'refused' || state === 'stopped' || (state === 'waiting' && this.config.app !== undefined)
    )
  }

  view(): ClusterView & { readonly data: string } {
    return {
      cluster: this.cluster,
      data: this.config.data,
      launcherPid: process.pid,
      faultsAllowed: this.faults !== undefined,
      faults: this.faults?.list() ?? [],
      nodes: this.nodes.map(node => node.status()),
      dashboard: this.dashboard.child?.status() ?? null,
    }
  }

  /** The URL of the launcher's own API. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** The URL of the base port. */
  get baseUrl(): string {
    return baseUrl(this.config)
  }

  node(id: string): NodeProcess | undefined {
    return this.nodes.find(node => node.spec.id === id)
  }

  running(): RunningCluster {
    const { child, problem } = this.dashboard
    return {
      cluster: this.cluster,
      dashboard: this.baseUrl,
      dashboardProcess: child?.process,
      dashboardProblem: problem,
      shop: problem === undefined && folder.hasShopIn(this.#layout) ? this.baseUrl : undefined,
      service: this.config.app && serviceUrl(this.config),
      launcherUrl: this.url,
      data: this.config.data,
      launcher: processId(process.pid),
      nodes: this.nodes.map(({ spec, process: own }) => ({
        id: spec.id,
        url: spec.url,
        process: own ?? { pid: 0, began: '' },
      })),
      trouble: this.nodes.find(isHopeless)?.detail,
      faults: this.config.faults,
      restart: this.config.restart,
      adminToken: this.adminToken,
      caFile: processTls(this.config)?.caFile,
    }
  }

  /** Stops the cluster without leaving a process behind. */
  stop(): Promise<void> {
    // One step later, because changes from here on are no longer noted.
    this.#stopping ??= Promise.resolve().then(() => this.#stopAll())
    return this.#stopping
  }

  async #stopAll(): Promise<void> {
    this.#stopRenewal?.()
    const nodeTimeoutMs = stopWithinMs + uploadAllowanceMs(this.config.data)
    await Promise.all([
      ...this.nodes.map(node => node.end(nodeTimeoutMs)),
      this.dashboard.child?.end(stopWithinMs),
    ])
    this.#service?.close()
    for (const warning of shutdownWarnings(this.config.data)) console.error(warning)
    this.tape.close()
    forgetRunning(this.config.data)
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }

  /** Resolves when the nodes are ready, or when one of them cannot become ready because of what others have lost. */
  async #startProcesses({ begin }: StartOptions, end: AbortSignal): Promise<void> {
    end.addEventListener('abort', () => this.#wake(), { once: true })
    for (const node of this.nodes) node.start()
    this.dashboard.start()
    let deadline = performance.now() + readyWithinMs
    while (this.#unnoted !== undefined || this.nodes.some(node => node.state !== 'ready')) {
      refuseEnded(end)
      if (this.#unnoted !== undefined) throw this.#unnoted
      if (this.nodes.some(isHopeless)) return
      const away = this.nodes.filter(node => this.#hasFailed(node) || node.state === 'waiting')
      const broken = away.find(node => node.state === 'refused') ?? away[0]
      if (begin === true && away.length < this.nodes.length / 2) {
        if (this.nodes.every(node => node.state === 'ready' || away.includes(node))) return
      } else if (broken !== undefined) {
        const needsHint = this.config.app !== undefined && broken.state !== 'refused'
        throw noSpaceOn(this.config.data) ?? new Failure(whyNot(broken) + (needsHint ? programHint : ''))
      }
      if (this.nodes.some(({ spec }) => isConverting(join(this.config.data, spec.id))))
        deadline = performance.now() + readyWithinMs
      const left = deadline - performance.now()
      if (left <= 0) throw new Failure(this.#lateNodes())
      await this.#change(Math.min(left, conversionPollMs))
    }
  }

  #lateNodes(): string {
    const late = this.nodes.filter(node => node.state !== 'ready').map(({ spec }) => spec)
    return `${late.map(({ id }) => id).join(', ')} not ready within ${readyWithinMs / 1000} s; see ${late[0]?.logFile}`
  }

  #change(withinMs: number): Promise<void> {
    return new Promise(resolve => {
      const timer = setTimeout(resolve, withinMs)
      this.#waiting.add(() => {
        clearTimeout(timer)
        resolve()
      })
    })
  }

  #changed(node: NodeProcess): void {
    this.#noteRunning()
    if (node.state === 'ready') void this.faults?.restore(node).catch(error => report(node, error))
    if (node.process === undefined) this.faults?.died(node)
    this.#wake()
  }

  #wake(): void {
    for (const wake of this.#waiting) wake()
    this.#waiting.clear()
  }

  /** A full disk makes a start fail. A running cluster continues, and tries again with the next change. */
  #noteRunning(): void {
    if (this.#stopping !== undefined) return
    try {
      writeRunning(this.config.data, this.running())
      this.#unnoted = undefined
    } catch (error) {
      // Printed once, because a node that cannot start tries again and again.
      const isNews = this.#unnoted === undefined
      this.#unnoted = error instanceof Error ? error : new Error(String(error))
      if (isNews) logToStderr(`cluster.json could not be written: ${this.#unnoted.message}`)
    }
  }
}

function report(node: NodeProcess, error: unknown): void {
  const reason = errorMessage(error)
  logToStderr(`cannot send fault rules to ${node.spec.id}: ${reason}`)
}

/** It runs, and says itself why it cannot become ready. */
function isHopeless({ state, detail }: NodeProcess): boolean {
  return state === 'starting' && detail !== ''
}

function whyNot(node: NodeProcess): string {
  if (node.state === 'refused' || isHopeless(node)) return `${node.spec.id}: ${node.detail}`
  const { id, program, logFile } = node.spec
  const output = program.lastOutput?.() ?? tail(logFile, 12)
  return `${id} did not start (${node.lastFailure || node.detail || node.state})${output && `:\n${output}`}`
}

function tail(file: string, lines: number): string {
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines).join('\n')
}

/** Creates or checks the certificates. Returns their host names if the local CA issues them. */
async function prepareTls(config: ClusterConfig): Promise<readonly string[] | undefined> {
  const hosts = config.tls === true ? certificateHosts(config.host, config.hosts) : undefined
  if (hosts !== undefined) await ensureCertificates(config.data, hosts)
  const tls = processTls(config)
  if (tls !== undefined) await checkCertificates(tls, reachable(config.host), config.nodes > 1)
  trustCaFile(tls?.caFile, 'tls.caFile')
  return hosts
}
