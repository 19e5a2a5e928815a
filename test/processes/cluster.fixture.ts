/** A real cluster in its own folder, started and stopped by the command line as a user does. */

import { execFileSync, spawn } from 'node:child_process'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { newestClusterVersion } from '@synod/runtime/host'
import { request } from '../../cli/src/admin-client/find-cluster.ts'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readRunning, stillStarting } from '../../cluster/src/launcher/running.ts'
import { commandOf } from '../../cluster/src/process/port-holder.ts'
import { serverAt } from '../../cluster/src/process/port-token.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { builtProgram } from '../build/programs.ts'
import { testTimeoutMs } from '../timeouts.ts'

export const root = join(import.meta.dirname, '..', '..')
export const main: string = builtProgram('cli')

export interface CliResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}
export interface NodeView {
  readonly id: string
  readonly url: string
  readonly pid: number | null
  readonly state: string
}
export interface GroupView {
  readonly group: string
  readonly leader: string | null
  readonly applied: number
  /** The slot whose state the rows on disk hold. */
  readonly flushed: number
}
interface Started {
  readonly dashboard: string | null
  readonly nodes: readonly { readonly id: string; readonly url: string; readonly pid: number }[]
  readonly data: string
}

/** Runs one command to its end. */
export function cli(...args: readonly string[]): Promise<CliResult> {
  return runProgram(main, ...args)
}

export function runProgram(program: string, ...args: readonly string[]): Promise<CliResult> {
  const child = spawn(process.execPath, [program, ...args], { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] })
  let stdout = ''
  let stderr = ''
  child.stdout.on('data', (data: Buffer) => {
    stdout += data.toString()
  })
  child.stderr.on('data', (data: Buffer) => {
    stderr += data.toString()
  })
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', code => resolve({ code: code ?? -1, stdout, stderr }))
  })
}

export class RealCluster {
  /** Set after a failed test, so that `destroy` leaves the logs and recordings for debugging. */
  static keepData = false

  readonly data: string
  readonly port: number
  readonly #program: string
  urls: readonly string[] = []
  /** Whether `start` also starts the dashboard, which costs as much as a node. A released program always starts it. */
  hasDashboard = false
  dashboard = ''

  static start(...options: readonly string[]): Promise<RealCluster> {
    return RealCluster.#create(false, options)
  }

  static startWithDashboard(...options: readonly string[]): Promise<RealCluster> {
    return RealCluster.#create(true, options)
  }

  static async #create(hasDashboard: boolean, options: readonly string[]): Promise<RealCluster> {
    const cluster = new RealCluster(await mkdtemp(join(tmpdir(), 'synod-cluster-')), await freeBasePort())
    cluster.hasDashboard = hasDashboard
    await cluster.start(...options)
    return cluster
  }

  /** On a given folder, and with the command line of another release if that is its `program`. */
  constructor(data: string, port: number, program = main) {
    this.data = data
    this.port = port
    this.#program = program
  }

  async start(...options: readonly string[]): Promise<void> {
    const where = ['--data', this.data, '--port', String(this.port)]
    if (this.#program === main && !this.hasDashboard) where.push('--no-dashboard')
    const { code, stdout, stderr } = await this.#run('start', '--detach', '--json', ...where, ...options)
    if (code !== 0) throw new Error(`start ended with ${code}: ${stderr}${stdout}`)
    const started = JSON.parse(stdout) as Started
    this.urls = started.nodes.map(({ url }) => url)
    this.dashboard = started.dashboard ?? readRunning(this.data)?.dashboard ?? ''
    if (this.#program !== main) return
    // `start` waits at most a minute for the dashboard, which has a low priority.
    await until(
      'the dashboard listens, or has failed',
      () =>
        serverAt(this.port) !== undefined ||
        (readRunning(this.data)?.dashboardProblem ?? stillStarting) !== stillStarting,
    )
  }

  /** Throws if `stop` fails or leaves a process behind. */
  async stop(): Promise<void> {
    const { code, stderr } = await this.#run('stop', '--data', this.data)
    if (code !== 0) throw new Error(`stop ended with ${code}: ${stderr}`)
    const left = this.processes()
    if (left.length > 0)
      throw new Error(`stop left processes behind: ${left.map(({ command }) => command).join('\n')}`)
  }

  /** Ends the processes that still run, and removes the folder. */
  async destroy(): Promise<void> {
    if (this.processes().length > 0) await this.stop()
    if (RealCluster.keepData) console.log(`the data of the cluster is kept in ${this.data}`)
    else await rm(this.data, { recursive: true })
  }

  /** Every process of this cluster: its command line contains the data folder. */
  processes(): Running[] {
    return processesWith(this.data)
  }

  /** Kills the launcher and all nodes at once with `kill -9`. */
  async killAll(): Promise<void> {
    // A node may exit with its launcher before its own signal, and a launcher may restart a node before it dies.
    await until('all processes are gone', () => {
      const running = this.processes()
      for (const { pid } of running) process.kill(pid, 'SIGKILL')
      return running.length === 0
    })
  }

  url(node: number): string {
    const url = this.urls[node % this.urls.length]
    if (url === undefined) throw new Error('the cluster has no nodes')
    return url
  }

  async nodes(): Promise<readonly NodeView[]> {
    const response = await this.#requestLauncher('GET', '/api/cluster')
    return ((await response.json()) as { nodes: readonly NodeView[] }).nodes
  }

  /** Sends a signal to a node's process, and returns its process id. */
  async signal(node: string, name: NodeJS.Signals): Promise<number> {
    const pid = (await this.nodes()).find(({ id }) => id === node)?.pid
    if (pid === undefined || pid === null) throw new Error(`node ${node} does not run`)
    process.kill(pid, name)
    return pid
  }

  /** Injects a fault like `cluster fault`. The cluster must have been started with `--faults`. */
  async fault(order: object): Promise<void> {
    await this.#requestLauncher('POST', '/api/faults', order)
  }

  /** `emptyDisk`, until all nodes are ready again. */
  async loseDisk(node: string): Promise<void> {
    await this.emptyDisk(node)
    await this.allReady()
  }

  /** A node dies, and starts with an empty folder. The cluster must have been started with `--faults`. */
  async emptyDisk(node: string): Promise<void> {
    await this.fault({ kind: 'kill', node })
    await until(
      `${node} has ended`,
      async () => (await this.nodes()).find(({ id }) => id === node)?.pid === null,
    )
    rmSync(join(this.data, node), { recursive: true })
    await this.fault({ kind: 'restart', node })
  }

  /** Removes all faults. */
  async mend(): Promise<void> {
    await this.#requestLauncher('DELETE', '/api/faults')
  }

  /** Resolves when every node is ready again. */
  async allReady(): Promise<void> {
    await until('all nodes are ready', async () =>
      (await this.nodes()).every(({ state }) => state === 'ready'),
    )
    for (const { url } of await this.nodes()) {
      await until(`${url} is ready`, async () => {
        const response = await fetch(`${url}/readyz`)
        // A fault can keep a node down for the whole of its replacement (ME23).
        return response.ok || (await response.text()).includes('replaced while it was down')
      })
    }
  }

  async groups(node: number): Promise<readonly GroupView[]> {
    return (await (await asOwner(`${this.url(node)}/admin/groups`)).json()) as readonly GroupView[]
  }

  /** The leader that a node believes in. For a moment there may be none. */
  async leaderOf(group: string, node = 0): Promise<string> {
    let leader: string | null | undefined
    await until(`${group} has a leader`, async () => {
      leader = (await this.groups(node)).find(one => one.group === group)?.leader
      return typeof leader === 'string'
    })
    return leader ?? ''
  }

  cli(verb: string, ...args: readonly string[]): Promise<CliResult> {
    return this.#run(verb, ...args, '--data', this.data)
  }

  /** Like the CLI, this bypasses the dashboard, whose low priority can stall it on a busy machine. */
  async #requestLauncher(method: string, path: string, body?: object): Promise<Response> {
    const running = readRunning(this.data)
    if (running === undefined) throw new Error(`no cluster is running in ${this.data}`)
    const { launcherUrl = running.dashboard, adminToken: token } = running
    const response = await request(`${launcherUrl}${path}`, { method, body, token, timeoutMs: testTimeoutMs })
    if (response.ok) return response
    throw new Error(`${method} ${path} failed with HTTP ${response.status}: ${await response.text()}`)
  }

  #run(...args: readonly string[]): Promise<CliResult> {
    return runProgram(this.#program, ...args)
  }

  /** Runs `verify` on the data, and throws if it finds a fault or cannot prove everything. */
  async verified(waitSeconds = 60): Promise<void> {
    const { code, stdout, stderr } = await this.cli('verify', '--wait', `${waitSeconds}`, '--json')
    if (code === 0) return
    // The folder is gone when somebody reads this.
    const status = (await this.cli('status')).stdout
    const events = (await this.cli('events')).stdout.split('\n').slice(-60).join('\n')
    throw new Error(`verify ended with ${code}: ${stdout}${stderr}\n${status}\n${events}`)
  }
}

interface Running {
  readonly pid: number
  readonly command: string
}

/** Every other process whose command line contains the text. */
export function processesWith(text: string): Running[] {
  const all = existsSync('/proc') ? readProc() : askPs()
  return all.filter(({ pid, command }) => pid !== process.pid && command.includes(text))
}

function readProc(): Running[] {
  const pids = readdirSync('/proc').filter(name => /^\d+$/.test(name))
  return pids.map(pid => ({ pid: Number(pid), command: commandOf(Number(pid)) }))
}

/** For macOS. */
function askPs(): Running[] {
  const lines = execFileSync('ps', ['-axww', '-o', 'pid=,command='], { encoding: 'utf8' }).trim().split('\n')
  return lines.map(line => {
    const [, pid, command = ''] = /^ *(\d+) (.*)$/.exec(line) ?? []
    return { pid: Number(pid), command }
  })
}

/** Waits for a condition. A condition that throws counts as not fulfilled yet. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  withinMs = 120_000,
): Promise<void> {
  const deadline = performance.now() + withinMs
  let problem: unknown
  while (performance.now() < deadline) {
    try {
      if (await condition()) return
      problem = 'it is false'
    } catch (error) {
      problem = error
    }
    await new Promise(resolve => setTimeout(resolve, 50))
  }
  throw new Error(`not within ${withinMs} ms: ${what}: ${problem}`)
}

/** In its first seconds, a new cluster also writes its state to `node.db`, and restores a lost state file from there (LG2). */
export function untilNewestLevel(folders: readonly string[]): Promise<void> {
  return until('all nodes write the newest cluster version', () =>
    folders.every(folder => readLayout(folder)?.written === newestClusterVersion),
  )
}
