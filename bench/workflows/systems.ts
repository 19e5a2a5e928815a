/** Starts Synod and its baselines with equal durability: one disk for one process, and otherwise two of three. */
import { type MemberOptions, startMembers, withMembersOf } from '../harness/members.ts'
import { Processes } from '../harness/processes.ts'
import { waitFor } from '../harness/wait.ts'
import { missingPackages, packageVersion } from '../peers/packages.ts'
import { findPostgres, missingPostgres, startPostgres } from '../peers/postgres.ts'
import { missingRedis, startRedis } from '../peers/redis.ts'
import { accounts, type JobProcess, type PeerSettings, poolSize, type Workload } from './job-load.ts'
import type { Member, Settings } from './member.ts'

export interface Layout {
  readonly title: string
  /** The number of processes that run the load, and of copies of the data. */
  readonly count: number
  /** Whether Synod's load runs in clients instead of the members. */
  readonly hasClients?: true
}

export const layouts = {
  single: { title: 'one process', count: 1 },
  replicated: { title: 'three members', count: 3 },
  connect: { title: 'three clients', count: 3, hasClients: true },
} as const satisfies Record<string, Layout>

export type LayoutName = keyof typeof layouts

export interface System {
  readonly name: string
  readonly processes: Pick<Processes<JobProcess>, 'call' | 'callAll'>
  /** Of the servers too. */
  readonly pids: readonly number[]
}

export interface SynodSystem extends System {
  /** The members, and then any clients. */
  readonly groups: readonly Processes<Member>[]
}

/** Registers how to stop something that has started. */
export type Defer = (stop: () => unknown) => void

interface Baseline {
  readonly packages: readonly [main: string, ...others: string[]]
  readonly workloads: readonly Workload[]
}

const jobWorkloads: readonly Workload[] = ['job', 'bulk', 'wait', 'large']
const kindsOfJobs: readonly Workload[] = [...jobWorkloads, 'key', 'delay', 'no-queue', 'no-options']

/** By the name of the script. */
export const baselines = {
  bullmq: { packages: ['bullmq', 'ioredis'], workloads: kindsOfJobs },
  'pg-boss': { packages: ['pg-boss'], workloads: [...kindsOfJobs, 'queue-key', 'transaction'] },
  'graphile-worker': { packages: ['graphile-worker'], workloads: jobWorkloads },
  dbos: { packages: ['@dbos-inc/dbos-sdk'], workloads: ['workflow'] },
} as const satisfies Record<string, Baseline>

export type BaselineName = keyof typeof baselines

const script = './workflows/member.ts'
const heapMb = 1_024
/** The rows that the workload `transaction` updates. */
const schema = `CREATE TABLE accounts (id text PRIMARY KEY, n integer NOT NULL);
  INSERT INTO accounts SELECT id, 0 FROM generate_series(0, ${accounts - 1}) AS id`

/** Explains what to install, if anything is missing. */
export function missingBaseline(name: BaselineName, { count }: Layout): string | undefined {
  const packages = missingPackages(name, baselines[name].packages)
  if (name === 'bullmq') return packages ?? missingRedis(count)
  return packages ?? (findPostgres() ? undefined : missingPostgres)
}

export async function startBaseline(
  name: BaselineName,
  { count }: Layout,
  tuning: PeerSettings['tuning'],
  defer: Defer,
): Promise<System> {
  const database = await (name === 'bullmq'
    ? startRedis(count)
    : startPostgres({ schema, users: count * (poolSize + 3), isAlone: count === 1 }))
  defer(database.stop)
  const processes = new Processes<JobProcess>(`./workflows/${name}.ts`, [], count)
  defer(() => processes.stop())
  await processes.start<PeerSettings>(() => ({ url: database.url, count, tuning }))
  const version = packageVersion(baselines[name].packages[0])
  return {
    name: `${name} ${version}, ${database.name}`,
    processes,
    pids: [...processes.pids, ...database.pids],
  }
}

/** `library`: the URL of another commit's entry module. */
export async function startSynod(
  { count, hasClients }: Layout,
  defer: Defer,
  library?: string,
): Promise<SynodSystem> {
  const settings = { count, ...(library !== undefined && { library }) }
  const members = await startMembers<Member>(script, {
    count,
    heapMb,
    settings: () => ({ ...settings, worker: !hasClients }),
  })
  defer(members.stop)
  const groups = [members.processes]
  let { processes } = members
  if (hasClients) {
    const connection = await processes.call(0, 'connection')
    processes = new Processes<Member>(script, [`--max-old-space-size=${heapMb}`, '--expose-gc'], count)
    defer(() => processes.stop())
    await processes.start<Settings>(at => ({ ...settings, ...connection, name: `client${at + 1}` }))
    groups.push(processes)
  }
  return { name: 'Synod', processes, groups, pids: groups.flatMap(group => group.pids) }
}

export function withMembers<Result>(
  options: MemberOptions,
  use: (members: Processes<Member>) => Promise<Result>,
): Promise<Result> {
  return withMembersOf(script, options, use)
}

const timeoutMs = 120_000
export const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)
export const handledBy = async ({ processes }: System): Promise<number> =>
  sum(await processes.callAll('handled'))

/** `total` counts from the start of the system. */
export async function waitForHandlers(system: System, total: number): Promise<void> {
  const isDone = async (): Promise<true | undefined> => (await handledBy(system)) >= total || undefined
  await waitFor(`the handlers of ${system.name}`, timeoutMs, isDone, 10)
}

export async function waitForDeletion({ name, processes }: System): Promise<void> {
  const isDrained = async (): Promise<true | undefined> => (await processes.call(0, 'isDrained')) || undefined
  await waitFor(`the deletion of the jobs of ${name}`, timeoutMs, isDrained, 200)
}
