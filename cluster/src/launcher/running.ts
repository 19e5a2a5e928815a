/** The cluster that now runs on a data folder, as its launcher records it for the command line. */
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { writeDurably } from '../process/durable-file.ts'
import { codeOf, Failure } from '../process/failure.ts'
import { isAlive, type ProcessId } from '../process/process-id.ts'

export interface RunningNodeEntry {
  readonly id: string
  readonly url: string
  readonly process: ProcessId
}
export interface RunningCluster {
  readonly cluster: string
  /** The URL of the base port. */
  readonly dashboard: string
  /** Absent while no dashboard runs. */
  readonly dashboardProcess?: ProcessId | undefined
  /** The reason why nothing answers at the base port. Follows the word "dashboard". */
  readonly dashboardProblem?: string | undefined
  /** The URL that forwards the shop's routes. Absent without a dashboard, or without a shop. */
  readonly shop?: string | undefined
  /** The URL that forwards to the members of an application. Absent unless the launcher runs one. */
  readonly service?: string | undefined
  /** The URL of the launcher's API, only for this machine. */
  readonly launcherUrl: string
  readonly data: string
  readonly launcher: ProcessId
  /** The reason why the cluster cannot serve, if it came up like that. */
  readonly trouble?: string | undefined
  readonly nodes: readonly RunningNodeEntry[]
  readonly faults: boolean
  /** Whether a node that ends is started again. */
  readonly restart: boolean
  readonly adminToken: string
  /** The CA certificate of a TLS cluster. */
  readonly caFile?: string | undefined
}

export const runningFiles = { running: 'cluster.json', lock: 'launcher.lock' }

export function readRunning(data: string): RunningCluster | undefined {
  const path = join(data, runningFiles.running)
  return readRecord<RunningCluster>(path)
}

/** Reads a file that names processes. Undefined if it does not exist. */
function readRecord<Content>(path: string): Content | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8'))
  } catch (error) {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return undefined
    if (codeOf(error) !== 'EACCES') throw error
    // A private folder hides its files.
    let visible = path
    while (!existsSync(visible) && visible !== dirname(visible)) visible = dirname(visible)
    throw new Failure(`no permission to read ${path}; it belongs to ${ownerOf(visible)}`)
  }
}

/** By name, if the system knows one. */
export function ownerOf(path: string, users = '/etc/passwd'): string {
  const uid = String(statSync(path).uid)
  const lines = existsSync(users) ? readFileSync(users, 'utf8').split('\n') : []
  return lines.map(line => line.split(':')).find(fields => fields[2] === uid)?.[0] ?? `user ${uid}`
}

/** All processes of the cluster except its launcher. */
export function processesOf(running: RunningCluster | undefined): ProcessId[] {
  const nodes = running?.nodes.map(node => node.process) ?? []
  return running?.dashboardProcess === undefined ? nodes : [...nodes, running.dashboardProcess]
}

export function writeRunning(data: string, running: RunningCluster): void {
  writeJson(join(data, runningFiles.running), running)
}
/** In a form that people can read. */
export function writeJson(path: string, value: unknown): void {
  writeDurably(path, `${JSON.stringify(value, null, 2)}\n`)
}

export function forgetRunning(data: string): void {
  rmSync(join(data, runningFiles.running), { force: true })
  rmSync(join(data, runningFiles.lock), { force: true })
}

/** The launcher that runs on this folder. */
export function lockHolder(data: string): ProcessId | undefined {
  const holder = readRecord<ProcessId>(join(data, runningFiles.lock))
  return holder !== undefined && isAlive(holder) ? holder : undefined
}

/** The `dashboardProblem` of a dashboard that did not listen in time. */
export const stillStarting = 'is still starting'
