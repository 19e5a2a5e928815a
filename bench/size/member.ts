/** One library process of the size benchmark. Its loads use only the API of release d7cd9f5c, for `--against`. */
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { enableCompileCache, flushCompileCache } from 'node:module'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type * as Synod from '../../library/src/index.ts'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { accountKey, accountState, accountsPerBranch, templateKey } from './accounts.ts'

export interface MemberSettings {
  /** The URL of the library's entry module. */
  readonly library: string
  readonly name: string
  readonly members: Readonly<Record<string, string>>
  /** Differs from the port in `members` behind a proxy. */
  readonly port: number
  readonly data: string
  readonly secret: string
  readonly restore?: string | undefined
  readonly isIndexed?: boolean | undefined
}

export type Workload = 'write' | 'list' | 'find' | 'once'

export interface MemberLoad {
  readonly workload: Workload
  /** The load picks uniformly among the first so many accounts. */
  readonly accounts: number
  readonly callers: number
  readonly seconds: number
}

export interface Usage {
  /** Since the process started. */
  readonly peakRssBytes: number
  /** After a full garbage collection. */
  readonly heapBytes: number
  /** Of the event loop, since the previous `usage`. */
  readonly delayP99Ms: number
  readonly delayMaxMs: number
}

export interface Member {
  ready(): Promise<void>
  createTemplates(): Promise<void>
  /** Runs one operation, and returns the error's message if it fails. */
  attempt(workload: Workload): Promise<string | undefined>
  load(load: MemberLoad): Promise<Measured & { readonly cpuUsPerSecond: number }>
  usage(): Promise<Usage>
  backup(file: string): Promise<void>
}

export type MemberRequest =
  | { readonly join: MemberSettings }
  | { readonly call: keyof Member; readonly argument: unknown }

const page = { limit: 50 } as const
const delays = monitorEventLoopDelay({ resolution: 1 })

async function startMember({ library, isIndexed, port, ...settings }: MemberSettings): Promise<Member> {
  const { actor, join, DefiniteError } = (await import(library)) as typeof Synod
  // Members are killed, so they would never write the cache.
  flushCompileCache()
  const byBranch = { branch: (account: { branch: number }): number => account.branch }
  const Account = actor({
    type: 'accounts',
    state: () => accountState(0),
    index: (isIndexed ? byBranch : {}) as typeof byBranch,
    on: { add: account => ++account.balance },
  })
  const server = createServer((_, response) => response.writeHead(404).end()).listen(port, '127.0.0.1')
  await new Promise(resolve => server.once('listening', resolve))
  const app = await join({ ...settings, server, actors: [Account] })
  delays.enable()
  const once = (key: string, account: string): Promise<number> =>
    app.once(key, tx => tx.get(Account, account).add())
  const operations: Record<Workload, (account: number) => Promise<unknown>> = {
    write: account => app.get(Account, accountKey(account)).add(),
    once: account => once(randomUUID(), accountKey(account)),
    list: account =>
      app
        .list(Account, '', { ...page, after: accountKey(Math.max(0, account - page.limit)) })
        .then(requireFullPage),
    find: account =>
      app.find(Account, 'branch', Math.floor(account / accountsPerBranch), page).then(requireFullPage),
  }
  return {
    ready: () => app.ready,
    createTemplates: async () => void (await once(templateKey, templateKey)),
    attempt: workload => operations[workload](0).then(() => undefined, String),
    load: load => runLoad(load, operations[load.workload], error => error instanceof DefiniteError),
    usage,
    backup: file => app.backup(file),
  }
}

function requireFullPage({ length }: readonly unknown[]): void {
  if (length !== page.limit) throw new Error(`a page has ${length} actors instead of ${page.limit}`)
}

async function runLoad(
  { accounts, callers, seconds }: MemberLoad,
  operation: (account: number) => Promise<unknown>,
  isRejection: (error: unknown) => boolean,
): ReturnType<Member['load']> {
  const latencies = new Latencies()
  const startMs = performance.now()
  const before = process.cpuUsage()
  let rejected = 0
  const caller = async (): Promise<void> => {
    for (let nowMs = startMs; nowMs < startMs + seconds * 1_000; nowMs = performance.now()) {
      try {
        await operation(Math.floor(Math.random() * accounts))
        latencies.add(performance.now() - nowMs)
      } catch (error) {
        if (!isRejection(error)) throw error
        rejected++
        await new Promise(resolve => setTimeout(resolve, 10))
      }
    }
  }
  await Promise.all(Array.from({ length: callers }, caller))
  const { user, system } = process.cpuUsage(before)
  const elapsed = (performance.now() - startMs) / 1_000
  return { ...latencies.measured(elapsed), rejected, cpuUsPerSecond: (user + system) / elapsed }
}

async function usage(): Promise<Usage> {
  const delay = { delayP99Ms: delays.percentile(99) / 1e6, delayMaxMs: delays.max / 1e6 }
  globalThis.gc?.()
  delays.reset()
  return {
    ...delay,
    peakRssBytes: process.resourceUsage().maxRSS * 1_024,
    heapBytes: process.memoryUsage().heapUsed,
  }
}

// Timed starts should not include stripping the types of the sources, which an installed package does not need.
enableCompileCache()
let member: Member | undefined
process.on('message', async (request: MemberRequest) => {
  if ('join' in request) member = await startMember(request.join)
  const result = 'call' in request ? await member?.[request.call](request.argument as never) : undefined
  process.send?.({ result })
})
