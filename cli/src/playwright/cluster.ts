/** Starts a cluster through its supervisor, and sends a test's calls to the launcher. */
import { execFile, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { effectRequestTimeoutMs } from '@synod/cluster/launcher/faults/timeout.ts'
import { type RunningCluster, readRunning } from '@synod/cluster/launcher/running.ts'
import type { SupervisorMessage } from './supervisor.ts'
import type { Cluster, ClusterNode, DelayOptions } from './types.ts'

export interface Launch {
  /** The file of the `synod` command. */
  readonly program: string
  /** The arguments of `synod start`. */
  readonly args: readonly string[]
  readonly cwd: string
  readonly env: Readonly<Record<string, string>>
}

export interface SupervisedCluster {
  readonly started: Promise<Cluster>
  /** Also interrupts a start. Resolves when the processes and the folder are gone. */
  stop(): Promise<void>
}

const supervisorProgram = fileURLToPath(new URL('./supervisor.ts', import.meta.url))

/** Playwright forces colours in its workers, and the token of another cluster would replace this one's. */
function environment({ env }: Launch): NodeJS.ProcessEnv {
  return { ...process.env, FORCE_COLOR: undefined, SYNOD_TOKEN: undefined, ...env }
}

export function startCluster(launch: Launch): SupervisedCluster {
  // The flag would win: the test would change that data, and its cluster would never be stopped.
  if (launch.args.some(arg => arg.split('=', 1)[0] === '--data'))
    throw new Error(
      'startArgs cannot contain --data: a test cluster has its own temporary folder, which is cluster.data',
    )
  const supervisor = fork(supervisorProgram, [launch.program, ...launch.args], {
    cwd: launch.cwd,
    env: environment(launch),
    execArgv: [],
    // A signal to the process group of the test run must not reach it.
    detached: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  const exited = new Promise<unknown>(resolve =>
    supervisor.once('error', resolve).once('exit', (code, signal) => resolve(signal ?? code)),
  )
  const started = new Promise<Cluster>((resolve, reject) => {
    const fail = (why: string): void => reject(new Error(`the cluster did not start: ${why}`))
    supervisor.once('disconnect', async () => fail(`its supervisor exited with ${await exited}`))
    supervisor.once('message', (message: SupervisorMessage) => {
      if (message.type === 'failed') fail(message.message)
      else resolve(new LocalCluster(launch, message.data, JSON.parse(message.summary)))
    })
  })
  async function stop(): Promise<void> {
    if (supervisor.connected) supervisor.disconnect()
    const status = await exited
    if (status !== 0)
      throw new Error(`the cluster may still be running: its supervisor exited with ${status}`)
  }
  return { started, stop }
}

class LocalCluster implements Cluster {
  readonly url: string
  readonly dashboard: string
  readonly data: string
  readonly #launch: Launch

  constructor(launch: Launch, data: string, { service }: { readonly service?: string | null }) {
    this.#launch = launch
    this.data = data
    this.dashboard = this.#running().dashboard
    this.url = service ?? this.dashboard
  }

  get nodes(): readonly ClusterNode[] {
    return this.#running().nodes.map(({ id, url, process: { pid } }) => ({
      id,
      url: new URL(url).origin,
      pid: pid === 0 ? undefined : pid,
    }))
  }

  async link(): Promise<string> {
    return (await this.run('link')).split('\n', 1).join()
  }

  async leader(group?: string): Promise<string> {
    const query = group === undefined ? '' : `?${new URLSearchParams({ group })}`
    return ((await this.#request('GET', `/api/leader${query}`)) as { leader: string }).leader
  }

  kill(node: string): Promise<void> {
    return this.#inject({ kind: 'kill', node })
  }

  pause(node: string): Promise<void> {
    return this.#inject({ kind: 'pause', node })
  }

  resume(node: string): Promise<void> {
    return this.#inject({ kind: 'resume', node })
  }

  restart(node: string): Promise<void> {
    return this.#inject({ kind: 'restart', node })
  }

  partition(...sides: readonly (readonly string[])[]): Promise<void> {
    return this.#inject({ kind: 'partition', sides: sides as string[][] })
  }

  async isolate(node: string): Promise<void> {
    const others = this.nodes.map(({ id }) => id).filter(id => id !== node)
    if (others.length === 0) throw new Error(`cannot isolate ${node}: the cluster has no other node`)
    await this.partition([node], others)
  }

  delay(ms: number, options: DelayOptions = {}): Promise<void> {
    return this.#inject({ ...options, kind: 'delay', delayMs: ms })
  }

  async heal(): Promise<void> {
    await this.#request('DELETE', '/api/faults?wait=true')
    // A reset leaves a node down that has exited on its own and is no longer restarted.
    for (const { id, pid } of this.nodes) if (pid === undefined) await this.restart(id)
  }

  async verify(): Promise<void> {
    await this.run('verify')
  }

  run(command: string, ...args: readonly string[]): Promise<string> {
    const { program, cwd } = this.#launch
    const line = [command, ...args]
    const options = { cwd, env: environment(this.#launch), maxBuffer: 256 * 2 ** 20 }
    return new Promise((resolve, reject) => {
      execFile(
        process.execPath,
        [program, ...line, '--data', this.data],
        options,
        (error, stdout, stderr) => {
          if (error === null) resolve(stdout)
          else
            reject(
              new Error(
                `synod ${line.join(' ')} exited with ${error.signal ?? error.code}:\n${stdout}${stderr}`,
              ),
            )
        },
      )
    })
  }

  #running(): RunningCluster {
    const running = readRunning(this.data)
    if (running === undefined) throw new Error('the cluster has stopped')
    return running
  }

  async #inject(order: FaultOrderInput): Promise<void> {
    await this.#request('POST', '/api/faults?wait=true', order)
  }

  async #request(method: string, path: string, body?: object): Promise<unknown> {
    const { launcherUrl, adminToken } = this.#running()
    const response = await fetch(launcherUrl + path, {
      method,
      headers: { Authorization: `Bearer ${adminToken}`, 'Content-Type': 'application/json' },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(effectRequestTimeoutMs),
    })
    const result = await response.json()
    if (!response.ok) throw new Error((result as { readonly detail: string }).detail)
    return result
  }
}
