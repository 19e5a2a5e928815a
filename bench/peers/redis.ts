/** Redis and its replicas on the same machine. All sync each write, but only `WAITAOF` waits for a replica. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { stopChild } from '../harness/children.ts'
import { owned, scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { waitFor } from '../harness/wait.ts'

export interface RedisServers {
  readonly name: string
  /** The path of the primary's Unix socket. */
  readonly url: string
  readonly pids: readonly number[]
  stop(): Promise<void>
}

function outputOf(program: string, ...args: string[]): string {
  return spawnSync(program, args, { encoding: 'utf8' }).stdout ?? ''
}

/** Returns undefined if Redis is not installed. */
function redisVersion(): string | undefined {
  return /v=(\S+)/.exec(outputOf('redis-server', '--version'))?.[1]
}

/** Explains what to install, unless Redis can run on `count` servers. */
export function missingRedis(count: number): string | undefined {
  const version = redisVersion()
  if (version === undefined) return 'Redis was not measured: install it with apt-get install redis-server'
  if (count === 1 || version.localeCompare('7.2', 'en', { numeric: true }) >= 0) return undefined
  return `Redis was not measured with replicas: WAITAOF needs 7.2, but the redis-server on the PATH is ${version}`
}

/** `count` includes the primary. */
export async function startRedis(count: number): Promise<RedisServers> {
  const folder = scratchFolder('redis')
  const port = await freePorts(1)
  const url = join(folder, 'primary.sock')
  const start = (name: string, ...settings: string[]): ChildProcess => {
    const cwd = join(folder, name)
    mkdirSync(cwd)
    const child = owned(spawn('redis-server', ['-'], { cwd, stdio: ['pipe', 'ignore', 'inherit'] }))
    const common = ['bind 127.0.0.1', 'appendonly yes', 'appendfsync always', 'save ""']
    child.stdin.end([...common, `unixsocket ../${name}.sock`, ...settings].join('\n'))
    return child
  }
  const servers = [
    start('primary', `port ${port}`, 'repl-diskless-sync-delay 0'),
    ...Array.from({ length: count - 1 }, (_, at) =>
      start(`replica${at}`, 'port 0', `replicaof 127.0.0.1 ${port}`),
    ),
  ]
  await waitFor('Redis and its replicas', 30_000, async () => {
    const info = outputOf('redis-cli', '-s', url, 'info', 'replication')
    return (info.includes('role:master') && info.split('state=online').length === count) || undefined
  })
  return {
    name: `Redis ${redisVersion()}`,
    url,
    pids: servers.flatMap(({ pid }) => pid ?? []),
    async stop(): Promise<void> {
      await Promise.all(servers.map(server => stopChild(server)))
      removeFolder(folder)
    },
  }
}
