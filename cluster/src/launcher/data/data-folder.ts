/**
 * The data folder of a local cluster: the layout it was created with, the cluster that runs on it, and the secret.
 *
 *   layout.json    the layout of the data: cluster id, nodes, keyspaces or application; a configuration must fit it
 *   cluster.json   the cluster that runs here now: its addresses and processes (mode 0600: holds the admin token)
 *   launcher.lock  the launcher's process
 *   port           the base port of the last start, which the next one uses again
 *   settings.json  the other settings of the last start (saved-settings.ts)
 *   secret         proves to nodes that they belong together (mode 0600)
 *   operator-token the token that is derived from the secret, for curl and other clients (mode 0600)
 *   launcher.rec   the launcher's part of the cluster's story
 *   tls/           the local CA and its certificate (../local-ca.ts)
 *   backups/       the scheduled backups of a start without --real-backups
 *   n1/ n2/ …      a node's store, state files, configuration and log
 *   dashboard/     the same for the dashboard
 */

import { randomBytes } from 'node:crypto'
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { shopKeyspaces } from '@synod/actors'
import { EventLog } from '@synod/runtime/host'
import { isSystemEntry, restrictFolder } from '@synod/runtime/private-files'
import { clusterLine } from '../../config/command.ts'
import type { AppSettings, ClusterConfig, KeyspaceSettings } from '../../config/config.ts'
import { generateName } from '../../config/generated-name.ts'
import { changedSettings, written } from '../../config/keyspaces.ts'
import { firstPort } from '../../config/schema.ts'
import { createDurably, writeDurably } from '../../process/durable-file.ts'
import { exitCode, Failure, writableFolder } from '../../process/failure.ts'
import { processId } from '../../process/process-id.ts'
import { explainDisk, makeRoomForLauncher } from '../disk.ts'
import { tlsFolder } from '../local-ca.ts'
import { lockHolder, readRunning, runningFiles, writeJson } from '../running.ts'
import { dashboardFiles } from './dashboard-files.ts'
import { settingsFile } from './saved-settings.ts'

export interface FolderLayout {
  readonly format: 1
  readonly cluster: string
  /** Those with which the cluster began. */
  readonly nodes: readonly string[]
  /** Those that have joined since. */
  readonly later?: readonly string[]
  /** Those of `later` that joined as read replicas. The shard map has their current role. */
  readonly readReplicas?: readonly string[]
  readonly keyspaces: Readonly<Record<string, KeyspaceSettings>>
  /** The application whose data this is. `cwd` is relative to the folder, so that a project can be moved or copied. */
  readonly app?: AppSettings
}
const files = {
  layout: 'layout.json',
  secret: 'secret',
  nextSecret: 'secret.next',
  previousSecret: 'secret.previous',
  token: 'operator-token',
  auditLog: 'audit.log',
  port: 'port',
  backups: 'backups',
  settings: settingsFile,
  ...runningFiles,
}
const logFile = 'launcher.log'
const ownTape = 'launcher.rec'
const ours = /^(n\d+|dashboard)$/
/** Exists while the data is being replaced (replacement.ts). */
export const replacementFolder = '.replacement'
/** The files that belong to one cluster, and are replaced with it. */
export const dataFiles: readonly string[] = [
  files.layout,
  files.running,
  files.secret,
  files.nextSecret,
  files.previousSecret,
  files.token,
  ownTape,
]
const ownFiles = new Set<string>([replacementFolder, tlsFolder, ...Object.values(files), logFile, ownTape])

/** The name of a rotated log, or of a file that could not be written completely, ends in a number. */
function isOwnFile(name: string): boolean {
  return ownFiles.has(name.replace(/\.\d+$/, ''))
}

/** Applications (`.synod/seats`), port tokens and the local nginx share the default data folder with the cluster. */
function sharesFolder(data: string, name: string): boolean {
  if (basename(data) !== '.synod' || ours.test(name)) return false
  return name === 'nginx.pid' || !lstatSync(join(data, name)).isFile()
}

/** Such as a new volume that is mounted for one node. */
function isEmptyNodeFolder(data: string, name: string): boolean {
  const folder = join(data, name)
  return ours.test(name) && statSync(folder).isDirectory() && readdirSync(folder).every(isSystemEntry)
}

/**
 * Throws `Failure` if the folder contains foreign files. Then it was named by mistake, and `--fresh` must not touch
 * it.
 */
export function refuseStrangers(data: string): void {
  if (!existsSync(data) || !statSync(data).isDirectory() || existsSync(join(data, files.layout))) return
  if (existsSync(join(data, replacementFolder))) return
  const stranger = readdirSync(data).find(
    name =>
      !isOwnFile(name) && !isSystemEntry(name) && !sharesFolder(data, name) && !isEmptyNodeFolder(data, name),
  )
  if (stranger === undefined) return
  throw new Failure(
    `${data} is not a Synod data folder: it contains ${stranger}; choose another folder with --data`,
  )
}

/** Takes the folder for this process. Throws `Failure` if a launcher already runs on it. */
export function takeFolder(data: string): void {
  refuseStrangers(data)
  makeRoomForLauncher(data)
  writableFolder(data)
  const lock = join(data, files.lock)
  const holder = lockHolder(data)
  if (holder !== undefined) {
    const url = readRunning(data)?.dashboard ?? `process ${holder.pid}`
    throw new Failure(
      `a cluster is already running in ${data} (${url}); stop it with: ${clusterLine('stop', '--data', data)}`,
    )
  }
  restrictFolder(data, name => isOwnFile(name) || ours.test(name))
  rmSync(lock, { force: true })
  try {
    createDurably(lock, JSON.stringify(processId(process.pid)))
  } catch (error) {
    throw explainDisk(error, data)
  }
}

export function releaseFolder(data: string): void {
  rmSync(join(data, files.lock), { force: true })
}

/** Whether a folder with one of our names holds a store that no launcher has created. */
function belongsToApplication(data: string, name: string): boolean {
  const hasData = ['node.db', 'state'].some(entry => existsSync(join(data, name, entry)))
  if (!hasData || existsSync(join(data, name, 'node.yaml'))) return false
  // A restored node has no configuration before its first start.
  const { nodes = [], later = [] } = readLayout(data) ?? {}
  return ![...nodes, ...later].includes(name)
}

function refuseApplicationFolders(data: string, nodes: readonly string[]): void {
  const taken = nodes.find(name => belongsToApplication(data, name))
  if (taken === undefined) return
  throw new Failure(
    `${join(data, taken)} contains data that does not belong to this cluster; move it, or choose another folder with --data`,
  )
}

/** The folders of the present cluster and of a new one with these nodes. Throws `Failure` if an application has one. */
export function dataFolders(data: string, nodes: readonly string[]): string[] {
  refuseApplicationFolders(data, nodes)
  const present = readdirSync(data).filter(name => ours.test(name) && !belongsToApplication(data, name))
  return [...new Set([...present, ...nodes, 'dashboard'])]
}

/** Undefined in a new folder. */
export function readLayout(data: string): FolderLayout | undefined {
  const path = join(data, files.layout)
  if (!existsSync(path)) return undefined
  const layout = JSON.parse(readFileSync(path, 'utf8')) as FolderLayout
  // A stored layout may have obsolete settings. Without `groups`, each shard has its own group.
  const keyspaces = Object.entries(layout.keyspaces).map(
    ([name, { shards, groups = shards, replicas, replication, read, write, weights, eventual }]) => {
      const votes = { read, write, weights, eventual }
      const said = Object.fromEntries(Object.entries(votes).filter(([, value]) => value !== undefined))
      return [name, { shards, groups, replicas, replication, ...said }]
    },
  )
  return { ...layout, keyspaces: Object.fromEntries(keyspaces) as FolderLayout['keyspaces'] }
}

/** The base port that clients of this folder's cluster know. */
export function usualPort(data: string): number {
  const path = join(data, files.port)
  return existsSync(path) ? Number(readFileSync(path, 'utf8')) : firstPort
}

export function keepPort(data: string, port: number): void {
  if (usualPort(data) !== port) writeDurably(join(data, files.port), `${port}\n`)
}

/**
 * The layout of this folder, which is created at the first start. Throws `Failure` if the configuration does not fit
 * it.
 */
export function settleLayout(data: string, config: ClusterConfig): FolderLayout {
  const path = join(data, files.layout)
  const nodes = Array.from({ length: config.nodes }, (_, index) => nodeName(index))
  const layout = readLayout(data)
  if (layout === undefined) {
    refuseApplicationFolders(data, nodes)
    const cluster = config.cluster ?? generateName()
    const made: FolderLayout =
      config.app === undefined
        ? { format: 1, cluster, nodes, keyspaces: config.keyspaces }
        : { format: 1, cluster: 'app', nodes, keyspaces: {}, app: storedApp(config.data, config.app) }
    writeJson(path, made)
    return made
  }
  const misfit = misfitOf(layout, nodes, config)
  if (misfit === undefined) return layout
  throw new Failure(
    `${data} was created ${misfit}, or use another --data, or --fresh, which deletes the data`,
    exitCode.usage,
  )
}

/** It also names the node's folder. */
export function nodeName(index: number): string {
  return `n${index + 1}`
}

function storedApp(data: string, app: AppSettings): AppSettings {
  return { ...app, cwd: relative(data, app.cwd) }
}

/** The application of the folder's last start. Undefined for the shop, and in a new folder. */
export function lastApp(data: string): AppSettings | undefined {
  const app = readLayout(data)?.app
  return app && { ...app, cwd: resolve(data, app.cwd) }
}

export function keepApp(data: string, app: AppSettings): void {
  writeJson(join(data, files.layout), { ...readLayout(data), app: storedApp(data, app) })
}

/** Notes one more node, the last of `later`. */
export function addNode(data: string, layout: FolderLayout, isReadReplica = false): FolderLayout {
  const { nodes, later = [] } = layout
  const id = nodeName(nodes.length + later.length)
  const role = isReadReplica && { readReplicas: [...(layout.readReplicas ?? []), id] }
  const added = { ...layout, later: [...later, id], ...role }
  refuseApplicationFolders(data, added.later)
  writeJson(join(data, files.layout), added)
  return added
}

/** How the folder was created, and which settings fit it. */
function misfitOf(layout: FolderLayout, nodes: readonly string[], config: ClusterConfig): string | undefined {
  if (layout.app === undefined && config.app !== undefined)
    return 'without --app, so it holds no data of your application; omit --app'
  if (layout.app !== undefined && config.app === undefined)
    return `for the application ${layout.app.program}; use --app`
  if (layout.nodes.length !== nodes.length) {
    return `with nodes: ${layout.nodes.length}, not ${nodes.length}; use the same number`
  }
  if (layout.app !== undefined) return undefined
  if (config.cluster !== undefined && config.cluster !== layout.cluster) {
    return `for cluster ${layout.cluster}, not ${config.cluster}; use the same name`
  }
  const asked = withMade(layout, config)
  const strange = Object.keys(asked).find(name => layout.keyspaces[name] === undefined)
  if (strange !== undefined)
    return `without keyspace ${strange}; omit it (${clusterLine('keyspace', 'add', strange)} adds it later)`
  const differing = Object.entries(layout.keyspaces).flatMap(([name, made]) => {
    const changed = changedSettings(made, asked[name])
    return Object.keys(changed).length === 0 ? [] : [[name, changed] as const]
  })
  if (differing.length === 0) return undefined
  return `with other settings; use ${written(Object.fromEntries(differing))} in the configuration`
}

/**
 * Settings that the configuration leaves to the defaults stay as the data was created, whatever the defaults are now.
 */
function withMade(
  layout: FolderLayout,
  { keyspaces, shop, unsaid }: ClusterConfig,
): FolderLayout['keyspaces'] {
  const left = shop === undefined && !hasShopIn(layout) ? shopKeyspaces : []
  const asking = Object.entries(keyspaces).filter(([name]) => !left.includes(name))
  const fitted = asking.map(([name, asked]) => {
    const made = layout.keyspaces[name]
    const stored = made === undefined ? [] : (unsaid[name] ?? []).map(setting => [setting, made[setting]])
    return [name, { ...asked, ...Object.fromEntries(stored) }]
  })
  return Object.fromEntries(fitted) as FolderLayout['keyspaces']
}

export function hasShopIn({ keyspaces }: Pick<FolderLayout, 'keyspaces'>): boolean {
  return shopKeyspaces.some(name => keyspaces[name] !== undefined)
}

/** The cluster's secret, which is created at the first start. */
export function settleSecret(data: string): string {
  const path = join(data, files.secret)
  if (!existsSync(path)) createDurably(path, `${randomBytes(32).toString('hex')}\n`)
  return path
}

export function tokenFile(data: string): string {
  return join(data, files.token)
}

export function nodeFolder(data: string, node: string): string {
  const folder = join(data, node)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  return folder
}

export function backupFolder(data: string): string {
  return join(data, files.backups)
}

/** Created by the first start of the dashboard. */
export function dashboardFolder(data: string): string {
  return join(data, 'dashboard')
}
/** The settings of the dashboard, as it was last started. */
export function dashboardFile(data: string): string {
  return join(dashboardFolder(data), dashboardFiles.settings)
}
export function openTape(data: string): EventLog {
  const process = randomBytes(8).toString('hex')
  return new EventLog(join(data, ownTape), 'launcher', () => ({ node: '', process }))
}
export function launcherLog(data: string): string {
  return join(data, logFile)
}
export function auditLog(data: string): string {
  return join(data, files.auditLog)
}
