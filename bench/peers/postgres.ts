/**
 * PostgreSQL with two synchronous standbys on the same machine, and otherwise default settings. Each commit is synced on
 * two of three disks before the answer, as ours is. pgbench sends its commands over a Unix socket.
 */
import { execFileSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { run } from '../harness/children.ts'
import { atExit, scratchFolder } from '../harness/cleanup.ts'
import type { DelayedNetwork } from '../harness/network.ts'
import { waitFor } from '../harness/wait.ts'

const root = '/usr/lib/postgresql'

/** Work for `postgres-tasks.ts` to describe. */
export interface PostgresTask {
  readonly users: number
  readonly seconds: number
  /** Makes the tables and fills them. */
  readonly schema: string
  /** What each user does again and again. */
  readonly script: string
  /** A query for how often it has succeeded. */
  readonly done: string
}

export const missingPostgres = 'PostgreSQL was not measured: install it with apt-get install postgresql'

/** Undefined if it is not installed. */
export async function besidePostgres(
  task: PostgresTask,
): Promise<(Measured & { readonly name: string }) | undefined> {
  if (findPostgres() === undefined) return undefined
  const { name, folder, call, stop } = await startPostgres(task)
  try {
    return { name: `${name}, two synchronous standbys`, ...(await load(folder, task, call)) }
  } finally {
    stop()
  }
}

/** Finds the newest installed version. */
export function findPostgres(): { readonly programs: string; readonly version: string } | undefined {
  if (!existsSync(root)) return undefined
  const versions = readdirSync(root).sort((left, right) => Number(right) - Number(left))
  const version = versions.find(one => existsSync(join(root, one, 'bin/initdb')))
  return version === undefined ? undefined : { programs: join(root, version, 'bin'), version }
}

/** PostgreSQL refuses to run as root, but its package creates a user. */
function identity(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined
  const entry = readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .find(line => line.startsWith('postgres:'))
  if (entry === undefined)
    throw new Error('PostgreSQL does not run as root and needs the user postgres, which does not exist here')
  const [, , uid, gid] = entry.split(':')
  return { uid: Number(uid), gid: Number(gid) }
}

export interface PostgresCluster {
  readonly name: string
  /** Contains the data and the Unix sockets. */
  readonly folder: string
  /** The connection string of the primary. */
  readonly url: string
  /** The postmasters. */
  readonly pids: readonly number[]
  /** Runs one of PostgreSQL's programs. */
  call(program: string, args: readonly string[], input?: string): Promise<string>
  stop(): void
}

/** `isAlone`: starts no standbys. */
export async function startPostgres(
  task: Pick<PostgresTask, 'schema' | 'users'> & { readonly seconds?: number; readonly isAlone?: boolean },
  network?: DelayedNetwork,
): Promise<PostgresCluster> {
  const found = findPostgres()
  if (found === undefined) throw new Error(missingPostgres)
  const { programs, version } = found
  const who = identity()
  const folder = scratchFolder('postgres')
  const data = join(folder, 'data')
  mkdirSync(data)
  if (who !== undefined) for (const path of [folder, data]) chownSync(path, who.uid, who.gid)
  const call = (program: string, args: readonly string[], input?: string) =>
    run(join(programs, program), args, {
      timeoutMs: ((task.seconds ?? 0) + 120) * 1_000,
      cwd: folder,
      ...who,
      ...(input === undefined ? {} : { input }),
    })
  await call('initdb', ['-D', data, '-U', 'bench', '-A', 'trust', '--no-sync'])
  const running: string[] = []
  const stop = () => {
    for (const place of running.splice(0).reverse()) {
      const args = ['-D', place, '-w', '-m', 'immediate', 'stop']
      execFileSync(join(programs, 'pg_ctl'), args, { cwd: folder, ...who, stdio: 'pipe' })
    }
    removeFolder(folder)
  }
  atExit(stop)
  const start = async (place: string, port: number) => {
    const settings = `-k ${folder} -p ${port} -c listen_addresses='' -c max_connections=${task.users + 10}`
    await call('pg_ctl', ['-D', place, '-w', '-l', `${place}.log`, '-o', settings, 'start'])
    running.push(place)
  }
  const query = (sql: string) =>
    call('psql', ['-At', '-h', folder, '-U', 'bench', '-v', 'ON_ERROR_STOP=1', 'postgres'], sql)
  try {
    await start(data, firstPort)
    await query(task.schema)
    await network?.forward([[join(folder, `.s.PGSQL.${relayPort}`), join(folder, `.s.PGSQL.${firstPort}`)]])
    const primaryPort = network === undefined ? firstPort : relayPort
    const standbys = task.isAlone ? [] : ['second', 'third']
    for (const [at, name] of standbys.entries()) {
      const source = `host=${folder} port=${primaryPort} user=bench application_name=${name}`
      await call('pg_basebackup', ['-D', join(folder, name), '-d', source, '-R', '-c', 'fast', '--no-sync'])
      await start(join(folder, name), firstPort + 1 + at)
    }
    if (standbys.length > 0)
      await query(`ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (${standbys.join(', ')})'`)
    await query('SELECT pg_reload_conf()')
    await waitFor('PostgreSQL with synchronous standbys', 30_000, async () =>
      Number(await query(streaming)) === standbys.length ? true : undefined,
    )
    const pids = running.map(place =>
      Number.parseInt(readFileSync(join(place, 'postmaster.pid'), 'utf8'), 10),
    )
    const url = `postgresql://bench@${encodeURIComponent(folder)}:${primaryPort}/postgres`
    return { name: `PostgreSQL ${version}`, folder, url, pids, call, stop }
  } catch (error) {
    stop()
    throw error
  }
}

/** The default, which pgbench and psql use. */
const firstPort = 5_432
/** Standbys and clients reach the primary here if the network is delayed. */
const relayPort = firstPort - 1
const streaming =
  "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"

async function load(
  folder: string,
  { users, seconds, script, done }: PostgresTask,
  call: PostgresCluster['call'],
): Promise<Measured> {
  const file = join(folder, 'script.sql')
  writeFileSync(file, script)
  const connection = ['-h', folder, '-U', 'bench']
  const pace = ['-n', '-c', String(users), '-j', '2', '-T', String(seconds), '-f', file]
  await call('pgbench', [...connection, ...pace, '-l', '--log-prefix', join(folder, 'times'), 'postgres'])
  const count = await call('psql', ['-At', ...connection, 'postgres'], done)
  const latencies = new Latencies()
  for (const times of readdirSync(folder).filter(name => name.startsWith('times.'))) {
    for (const line of readFileSync(join(folder, times), 'latin1').split('\n')) {
      const us = line.split(' ')[2]
      if (us !== undefined) latencies.add(Number(us) / 1_000)
    }
  }
  return { ...latencies.measured(seconds), rate: Number(count) / seconds }
}
