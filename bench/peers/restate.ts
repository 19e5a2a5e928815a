/** Three Restate nodes on loopback, without telemetry. Each log record is synced on two of them. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { stopChild } from '../harness/children.ts'
import { owned, scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { waitFor } from '../harness/wait.ts'
import { packageFile, packageVersion } from './packages.ts'

const serverPackage = '@restatedev/restate-server'
export const restatePackages = [serverPackage, '@restatedev/restate-sdk']
const nodes = [0, 1, 2]
const listeners = ['fabric', 'ingress', 'admin'] as const
type Address = (node: number, listener: (typeof listeners)[number]) => string

export interface RestateCluster {
  readonly name: string
  readonly pids: readonly number[]
  ingress(node: number): string
  /** Registers the handlers at this URL. */
  register(uri: string): Promise<void>
  /** Invokes a handler until the node has learned of its registration. */
  waitForHandler(node: number, path: string): Promise<void>
  stop(): Promise<void>
}

export async function startRestate(): Promise<RestateCluster> {
  const folder = scratchFolder('restate')
  const port = await freePorts(nodes.length * listeners.length)
  const address: Address = (node, listener) =>
    `127.0.0.1:${port + node * listeners.length + listeners.indexOf(listener)}`
  const children = nodes.map(node => startNode(join(folder, `n${node}`), configOf(node, address)))
  const untilOk = async (url: string, init?: RequestInit): Promise<void> => {
    let problem = ''
    await waitFor(
      `Restate at ${url}`,
      120_000,
      async () => {
        const exited = children.findIndex(child => child.exitCode !== null)
        if (exited >= 0)
          throw new Error(`Restate exited: ${readFileSync(join(folder, `n${exited}.log`), 'utf8')}`)
        try {
          const response = await fetch(url, { ...init, signal: AbortSignal.timeout(10_000) })
          problem = await response.text()
          return response.ok || undefined
        } catch (error) {
          problem = String(error)
          return undefined
        }
      },
      250,
    ).catch(cause => {
      throw new Error(`Restate is not ready: ${problem}`, { cause })
    })
  }
  for (const node of nodes) await untilOk(`http://${address(node, 'ingress')}/restate/health`)
  return {
    name: `Restate ${packageVersion(serverPackage)}`,
    pids: children.flatMap(child => child.pid ?? []),
    ingress: node => `http://${address(node, 'ingress')}`,
    async register(uri) {
      const headers = { 'content-type': 'application/json' }
      await untilOk(`http://${address(0, 'admin')}/deployments`, {
        method: 'POST',
        headers,
        body: JSON.stringify({ uri }),
      })
    },
    waitForHandler: (node, path) => untilOk(`http://${address(node, 'ingress')}${path}`, { method: 'POST' }),
    async stop() {
      await Promise.all(children.map(child => stopChild(child)))
      removeFolder(folder)
    },
  }
}

/** One partition per node instead of the default of 24, so that a small machine can batch its writes. */
function configOf(node: number, address: Address): string {
  return `node-name = "n${node}"
auto-provision = ${node === 0}
default-replication = 2
default-num-partitions = ${nodes.length}
disable-telemetry = true
log-filter = "warn"
listen-mode = "tcp"
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-address = "${address(node, 'fabric')}"
advertised-address = "http://${address(node, 'fabric')}"
metadata-client = { type = "replicated", addresses = ${JSON.stringify(nodes.map(one => `http://${address(one, 'fabric')}`))} }
ingress.bind-address = "${address(node, 'ingress')}"
admin.bind-address = "${address(node, 'admin')}"
`
}

function startNode(data: string, config: string): ChildProcess {
  writeFileSync(`${data}.toml`, config)
  const log = openSync(`${data}.log`, 'a')
  const program = packageFile(`${serverPackage}-${process.platform}-${process.arch}`, 'bin/restate-server')
  const child = spawn(program, ['--no-logo', '--config-file', `${data}.toml`, '--base-dir', data], {
    stdio: ['ignore', log, log],
    env: { DO_NOT_TRACK: '1' },
  })
  closeSync(log)
  return owned(child)
}
