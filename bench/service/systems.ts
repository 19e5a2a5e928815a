/** Starts the systems of the service and actors benchmarks: web processes, and the servers behind them. */

import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { treeCpuSeconds } from '../figures/cpu.ts'
import { keepScript } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import type { DelayedNetwork } from '../harness/network.ts'
import { freePorts } from '../harness/ports.ts'
import { programsOf } from '../harness/programs.ts'
import { waitFor } from '../harness/wait.ts'
import { packageVersion } from '../peers/packages.ts'
import { type PostgresCluster, startPostgres } from '../peers/postgres.ts'
import { startRestate } from '../peers/restate.ts'
import type { RestateSettings } from '../peers/restate-sdk.ts'
import type { Command } from './routes.ts'
import type { PostgresSettings } from './servers/postgres.ts'
import type { SynodSettings } from './servers/synod.ts'

export interface System {
  readonly name: string
  readonly urls: readonly string[]
  /** Of the web processes. */
  readonly pids: readonly number[]
  /** Of the servers behind them. */
  readonly serverPids?: readonly number[]
  /** Of the web processes and their servers. Always 0 where it cannot be read. */
  cpuSeconds(): number
  /** Writes a CPU profile of each web process to `PREFIX-N.cpuprofile`. */
  profile(prefix: string, during: () => Promise<void>): Promise<void>
  stop(): Promise<void>
}

/** The conditions under which a system runs. */
export interface Setup {
  /** The folder whose `servers/` has the scripts of the web processes. */
  readonly bench: 'service' | 'actors'
  /** The number of web processes, and of the nodes of Synod and Restate. */
  readonly processes: number
  /** Whether a workload with an indexed type will run. */
  readonly hasIndexes: boolean
  /** If present, all of the system's connections pass through it. */
  readonly network?: DelayedNetwork | undefined
}

interface Servers {
  readonly name: string
  readonly pids: readonly number[]
  stop(): void | Promise<void>
}

/**
 * `settings` gets the index of a process, the first of as many free ports for the system's own use, and the first of the
 * ports at which other processes reach those.
 */
export async function startWeb<Settings>(
  { bench, processes, network }: Setup,
  script: string,
  servers: Servers,
  settings: (at: number, firstPort: number, firstAdvertisedPort: number) => Settings,
): Promise<System> {
  const portCount = 2 * processes
  const relayOffset = network === undefined ? 0 : portCount
  const port = await freePorts(portCount + relayOffset)
  await network?.forward(Array.from({ length: portCount }, (_, at) => [port + relayOffset + at, port + at]))
  const children = Array.from({ length: processes }, () => keepScript(`./${bench}/servers/${script}.ts`))
  const send = (command: (at: number) => Command<Settings>): Promise<unknown[]> =>
    Promise.all(children.map((child, at) => child.ask(command(at), 120_000)))
  await send(at => ({
    type: 'start',
    port: port + at,
    settings: settings(at, port + processes, port + processes + relayOffset),
  }))
  const pids = children.flatMap(child => child.pid ?? [])
  return {
    name: servers.name,
    pids,
    serverPids: servers.pids,
    urls: children.map((_, at) => `http://127.0.0.1:${port + relayOffset + at}`),
    cpuSeconds: () => treeCpuSeconds([...servers.pids, ...pids]),
    async profile(prefix, during) {
      await send(() => ({ type: 'startProfile' }))
      await during()
      await send(at => ({ type: 'saveProfile', file: `${prefix}-${at + 1}.cpuprofile` }))
    },
    async stop() {
      await Promise.all(children.map(child => child.stop()))
      await servers.stop()
    },
  }
}

const root = join(import.meta.dirname, '../..')

/** `checkout`: the root folder of the sources. */
export async function synodSystem(
  setup: Setup,
  name = 'Synod',
  checkout: string = root,
): Promise<System & { readonly secret: string; readonly memberUrls: string[] }> {
  const folder = scratchFolder(setup.bench)
  const secret = randomUUID()
  let addresses: string[] = []
  const system = await startWeb<SynodSettings>(
    setup,
    'synod',
    { name, pids: [], stop: () => removeFolder(folder) },
    (at, port, advertisedPort) => {
      addresses = Array.from({ length: setup.processes }, (_, n) => `127.0.0.1:${advertisedPort + n}`)
      return {
        library: programsOf(checkout).library,
        hasIndexes: setup.hasIndexes,
        name: `n${at + 1}`,
        members: Object.fromEntries(addresses.map((address, n) => [`n${n + 1}`, address])),
        peerPort: port + at,
        data: join(folder, `n${at + 1}`),
        secret,
      }
    },
  )
  return { ...system, secret, memberUrls: addresses.map(address => `http://${address}`) }
}

/** Three dedicated members, and three web processes that `connect` to them with a scoped token. */
export async function connectSystem(setup: Setup): Promise<System> {
  const members = await synodSystem(setup, 'Synod with connect')
  const urls = members.memberUrls
  // A new cluster rejects the request until it has agreed on its version.
  const token = await waitFor('a scoped token', 60_000, async () => {
    const response = await fetch(`${urls[0]}/_synod/admin/tokens/web`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${adminToken(members.secret)}`, 'content-type': 'application/json' },
      body: JSON.stringify({ write: ['app'] }),
    })
    return ((await response.json()) as { token?: string }).token
  })
  return startWeb<SynodSettings>(setup, 'synod', members, () => ({
    library: programsOf(root).library,
    hasIndexes: setup.hasIndexes,
    urls,
    token,
  }))
}

function startDatabase({ network }: Setup): Promise<PostgresCluster> {
  return startPostgres(
    {
      schema: readFileSync(new URL('servers/schema.sql', import.meta.url), 'utf8'),
      users: 90,
    },
    network,
  )
}

export async function postgresSystem(setup: Setup): Promise<System> {
  const database = await startDatabase(setup)
  return startWeb<PostgresSettings>(setup, 'postgres', database, () => ({ url: database.url }))
}

export async function interactivePostgresSystem(setup: Setup): Promise<System> {
  const database = await startDatabase(setup)
  const name = `${database.name}, interactive`
  return startWeb<PostgresSettings>(setup, 'postgres-interactive', { ...database, name }, () => ({
    url: database.url,
  }))
}

export const dbosPackages = ['@dbos-inc/dbos-sdk', '@dbos-inc/knex-datasource'] as const

export async function dbosSystem(setup: Setup): Promise<System> {
  const database = await startDatabase(setup)
  const name = `DBOS ${packageVersion(dbosPackages[0])}`
  return startWeb<PostgresSettings>(setup, 'dbos', { ...database, name }, () => ({ url: database.url }))
}

export async function restateSystem(setup: Setup): Promise<System> {
  const cluster = await startRestate(setup.processes)
  let handlerPort = 0
  const system = await startWeb<RestateSettings>(setup, 'restate', cluster, (at, port) => {
    handlerPort = port
    return { ingress: cluster.ingress(at), handlerPort }
  })
  await cluster.register(`http://127.0.0.1:${handlerPort}`)
  for (const node of system.urls.keys()) await cluster.waitForHandler(node, '/accounts/0/read')
  return system
}
