/** A real cluster of node processes. It is started by the command line as a user would do it, on its own folder. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { run } from './children.ts'
import { atExit, scratchFolder } from './cleanup.ts'
import { freePorts } from './ports.ts'

export interface SynodCluster {
  readonly nodes: readonly { readonly id: string; readonly url: string; readonly pid: number }[]
  /** The base port. */
  readonly dashboard: string
  readonly data: string
  /** The CA certificate of a TLS cluster. */
  readonly ca?: string | undefined
  /** How long `cluster start --detach` took to return, including the start of the command line itself. */
  readonly readySeconds: number
  /** Runs a command on this cluster, and returns its output. */
  command(name: string, ...args: readonly string[]): Promise<string>
  /** Resolves to the verdict of `cluster verify`. Throws if it is not green. */
  verify(): Promise<string>
  /** Ends the processes and removes their data, unless the folder was given. */
  stop(): Promise<void>
}

export interface SynodOptions {
  /**
   * The content of a configuration file: `{ nodes: 5, keyspaces: { kv: { shards: 16, groups: 4 } } }`. Default: none.
   */
  readonly config?: Readonly<Record<string, unknown>>
  /** Starts the cluster with faults allowed. */
  readonly faults?: true
  /** A folder that is kept. If it already has data, the cluster starts with it. */
  readonly data?: string
  /** The command line of another commit. Default: today's. */
  readonly program?: string
  /** A backup to start from. */
  readonly restore?: string
  /** The heap limit of every process. */
  readonly heapMb?: number
  /** More environment variables for every process. */
  readonly env?: Readonly<Record<string, string>>
  /** For each command, including the start. */
  readonly timeoutMs?: number
}

/** For the nodes and the launcher. */
const maxPorts = 8

export async function startSynod(options: SynodOptions = {}): Promise<SynodCluster> {
  const {
    config,
    faults,
    data: given,
    program = clusterProgram,
    restore,
    heapMb,
    timeoutMs = 180_000,
  } = options
  const env = {
    ...process.env,
    ...options.env,
    ...(heapMb && { NODE_OPTIONS: `--max-old-space-size=${heapMb}` }),
  }
  const data = given ?? scratchFolder('synod')
  const port = String(await freePorts(maxPorts))
  const call = (verb: string, ...args: readonly string[]) =>
    run(process.execPath, [program, verb, '--data', data, ...args], { timeoutMs, env })
  // The launcher is detached, so Ctrl-C does not reach it.
  const forget = atExit(() =>
    execFileSync(process.execPath, [program, 'stop', '--data', data], { stdio: 'pipe', timeout: 60_000 }),
  )
  const remove = () => {
    forget()
    if (given === undefined) removeFolder(data)
  }
  const settings = config && settingsFile(config)
  try {
    const flags = [...(faults ? ['--faults'] : []), ...(settings ? ['--config', settings.file] : [])]
    if (restore !== undefined) flags.push('--restore', restore)
    const begun = performance.now()
    const started = JSON.parse(await call('start', '--detach', '--json', '--port', port, ...flags)) as Started
    return {
      nodes: started.nodes,
      dashboard: started.dashboard,
      data,
      ca: started.caFile && readFileSync(started.caFile, 'utf8'),
      readySeconds: (performance.now() - begun) / 1_000,
      command: call,
      async verify() {
        return (JSON.parse(await call('verify', '--json')) as { verdict: string }).verdict
      },
      async stop() {
        await call('stop')
        remove()
      },
    }
  } catch (error) {
    remove()
    throw error
  } finally {
    settings?.remove()
  }
}

type Started = Pick<SynodCluster, 'nodes' | 'dashboard'> & { readonly caFile?: string }

function settingsFile(config: object): { readonly file: string; remove(): void } {
  const folder = scratchFolder('config')
  const file = join(folder, 'cluster.yaml')
  // JSON is valid YAML.
  writeFileSync(file, JSON.stringify(config))
  return { file, remove: () => removeFolder(folder) }
}
