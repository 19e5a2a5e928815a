/** Restate on loopback, without telemetry. With three nodes, each log record is synced on two of them. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { stopChild } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { packageFile, packageVersion } from './packages.ts'
import { type ServerProcess, startServer, waitForOk } from './server-process.ts'

const serverPackage = '@restatedev/restate-server'
export const restatePackages = [serverPackage, '@restatedev/restate-sdk']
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

export async function startRestate(nodeCount: number): Promise<RestateCluster> {
  const nodes = Array.from({ length: nodeCount }, (_, node) => node)
  const folder = scratchFolder('restate')
  const port = await freePorts(nodes.length * listeners.length)
  const address: Address = (node, listener) =>
    `127.0.0.1:${port + node * listeners.length + listeners.indexOf(listener)}`
  const servers = nodes.map(node => startNode(join(folder, `n${node}`), configOf(node, nodes, address)))
  const untilOk = (url: string, init?: RequestInit): Promise<void> => waitForOk('Restate', servers, url, init)
  for (const node of nodes) await untilOk(`http://${address(node, 'ingress')}/restate/health`)
  return {
    name: `Restate ${packageVersion(serverPackage)}`,
    pids: servers.flatMap(({ child }) => child.pid ?? []),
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
      await Promise.all(servers.map(({ child }) => stopChild(child)))
      removeFolder(folder)
    },
  }
}

/** One partition per node, and at least two, instead of the default of 24, so that a small machine can batch its writes. */
function configOf(node: number, nodes: readonly number[], address: Address): string {
  return `node-name = "n${node}"
auto-provision = ${node === 0}
default-replication = ${Math.min(2, nodes.length)}
default-num-partitions = ${Math.max(2, nodes.length)}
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

function startNode(data: string, config: string): ServerProcess {
  writeFileSync(`${data}.toml`, config)
  const program = packageFile(`${serverPackage}-${process.platform}-${process.arch}`, 'bin/restate-server')
  return startServer(
    program,
    ['--no-logo', '--config-file', `${data}.toml`, '--base-dir', data],
    `${data}.log`,
  )
}
