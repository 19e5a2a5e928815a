/** Redis with one replica on the same machine. Both sync each write, but the primary does not wait for the replica. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { stopChild } from '../harness/children.ts'
import { owned, scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { waitFor } from '../harness/wait.ts'

export const missingRedis = 'Redis was not measured: install it with apt-get install redis-server'

export interface RedisPair {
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
export function redisVersion(): string | undefined {
  return /v=(\S+)/.exec(outputOf('redis-server', '--version'))?.[1]
}

export async function startRedis(): Promise<RedisPair> {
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
    start('replica', 'port 0', `replicaof 127.0.0.1 ${port}`),
  ]
  await waitFor(
    'Redis with a replica',
    30_000,
    async () => outputOf('redis-cli', '-s', url, 'info', 'replication').includes('state=online') || undefined,
  )
  return {
    name: `Redis ${redisVersion()}, asynchronous replica`,
    url,
    pids: servers.flatMap(({ pid }) => pid ?? []),
    async stop(): Promise<void> {
      await Promise.all(servers.map(server => stopChild(server)))
      removeFolder(folder)
    },
  }
}
