/**
 * The peer of the put bench: three etcd nodes on loopback. A Go program with etcd's own client loads them, because a
 * gRPC client in JavaScript costs more than etcd itself. Debian's Go packages build the program, in GOPATH mode.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { run, stopChild } from '../harness/children.ts'
import { owned, scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import type { PutLoad, PutResult } from '../loads/put-load.ts'

const source = fileURLToPath(new URL('etcd-put/main.go', import.meta.url))
const goPath = '/usr/share/gocode'
export const etcdFile = '/usr/bin/etcd'
const parts = [
  { file: etcdFile, package: 'etcd-server' },
  { file: '/usr/bin/go', package: 'golang-go' },
  { file: join(goPath, 'src/go.etcd.io/etcd/clientv3'), package: 'golang-etcd-server-dev' },
]

/** The Debian packages that are missing. */
export function missingForEtcd(): readonly string[] {
  return parts.filter(part => !existsSync(part.file)).map(part => part.package)
}

/** Whether etcd can run. Loading it at full speed needs the other parts, too. */
export function isEtcdHere(): boolean {
  return existsSync(etcdFile)
}

export async function etcdVersion(): Promise<string> {
  const printed = await run(etcdFile, ['--version'], { timeoutMs: 10_000 })
  return /etcd Version: (\S+)/.exec(printed)?.[1] ?? 'unknown version'
}

/** Builds the load generator and returns its path. */
export async function buildEtcdLoad(folder: string): Promise<string> {
  const program = join(folder, 'etcd-put')
  const env = {
    ...process.env,
    GO111MODULE: 'off',
    GOPATH: goPath,
    GOFLAGS: '',
    GOCACHE: join(folder, 'go-cache'),
  }
  await run('/usr/bin/go', ['build', '-o', program, source], { timeoutMs: 600_000, env })
  return program
}

export interface EtcdCluster {
  readonly endpoints: readonly string[]
  readonly pids: readonly number[]
  readonly members: readonly EtcdMember[]
  pidOf(name: string): number | undefined
  /** Starts a member again whose process has ended. */
  restart(name: string): void
  stop(): Promise<void>
}

export async function startEtcd(): Promise<EtcdCluster> {
  const folder = scratchFolder('etcd')
  const first = await freePorts(6)
  const members = [0, 1, 2].map(at => ({
    name: `m${at}`,
    client: `http://127.0.0.1:${first + 2 * at}`,
    peer: `http://127.0.0.1:${first + 2 * at + 1}`,
  }))
  const initial = members.map(member => `${member.name}=${member.peer}`).join(',')
  const children = new Map<string, ChildProcess>()
  const start = (member: EtcdMember) => children.set(member.name, startMember(folder, member, initial))
  for (const member of members) start(member)
  const stop = async () => {
    await Promise.all([...children.values()].map(child => stopChild(child)))
    removeFolder(folder)
  }
  try {
    for (const member of members) await healthy(member.client)
    return {
      endpoints: members.map(member => member.client),
      pids: [...children.values()].flatMap(child => child.pid ?? []),
      members,
      pidOf: name => children.get(name)?.pid,
      restart(name) {
        const member = members.find(one => one.name === name)
        if (member !== undefined) start(member)
      },
      stop,
    }
  } catch (error) {
    await stop()
    throw error
  }
}

export interface EtcdMember {
  readonly name: string
  readonly client: string
  readonly peer: string
}

function startMember(folder: string, { name, client, peer }: EtcdMember, initial: string): ChildProcess {
  const log = openSync(join(folder, `${name}.log`), 'a')
  const addresses = ['--listen-client-urls', client, '--advertise-client-urls', client]
  const peers = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer]
  const join_ = ['--initial-cluster', initial, '--initial-cluster-state', 'new', '--log-level', 'error']
  const child = spawn(
    etcdFile,
    ['--name', name, '--data-dir', join(folder, name), ...addresses, ...peers, ...join_],
    {
      stdio: ['ignore', log, log],
    },
  )
  closeSync(log)
  return owned(child)
}

/** Waits until the node is healthy: it has a leader, and a write went through. */
async function healthy(url: string): Promise<void> {
  const until = performance.now() + 20_000
  while (performance.now() < until) {
    try {
      const answer = (await (await fetch(`${url}/health`)).json()) as { health?: string }
      if (answer.health === 'true') return
    } catch {
      // Not listening yet: it is asked again until the deadline.
    }
    await new Promise(resolve => setTimeout(resolve, 100))
  }
  throw new Error(`etcd at ${url} was not healthy within 20 s`)
}

export async function loadEtcd(
  program: string,
  cluster: EtcdCluster,
  load: Omit<PutLoad, 'urls'>,
): Promise<PutResult> {
  const args = [
    ...['-endpoints', cluster.endpoints.map(url => url.replace('http://', '')).join(',')],
    ...[
      '-callers',
      String(load.callers),
      '-keys',
      String(load.keys),
      '-value-bytes',
      String(load.valueBytes),
    ],
    ...['-warm-up', `${load.warmUpSeconds}s`, '-duration', `${load.seconds}s`],
  ]
  const timeoutMs = (load.warmUpSeconds + load.seconds + 30) * 1_000
  // As for Synod, whose launcher is detached, the three nodes share one scheduling group and the load has another.
  return JSON.parse(await run(program, args, { timeoutMs, detached: true })) as PutResult
}
