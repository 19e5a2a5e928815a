/** Three library processes with a limited heap. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { removeFolder } from '../../cluster/src/launcher/places.ts'
import { adminToken } from '../../cluster/src/node/http/access.ts'
import { type ChildHandle, keepScript } from '../children.ts'
import type { Measured } from '../figures/figure.ts'
import { scratchFolder } from '../leftovers.ts'
import { freePorts } from '../ports.ts'
import { meanOf } from '../put.ts'
import { waitFor } from '../wait.ts'
import type { Member, MemberLoad, MemberRequest, MemberSettings, Usage, Workload } from './member.ts'
import { type Contents, writeSeed } from './seed.ts'

export const names = ['n1', 'n2', 'n3'] as const
export const secret = 'a secret of the size benchmark'
/** For one step, such as a restore. */
export const timeoutMs = 3_600_000

export interface ClusterOptions extends Contents {
  readonly heapMb: number
  /** The root folder of the sources. */
  readonly checkout?: string
}

type StartOptions = Pick<MemberSettings, 'restore' | 'isIndexed'>
type ResultOf<Call extends keyof Member> = Awaited<ReturnType<Member[Call]>>

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1_000
}

export class SizeCluster {
  readonly folder = scratchFolder('size')
  readonly options: ClusterOptions
  members: Readonly<Record<string, string>> = {}
  readonly #processes = new Map<string, ChildHandle<{ readonly result: unknown }>>()

  constructor(options: ClusterOptions) {
    this.options = options
  }

  /** Starts from a generated backup. Returns the seconds of the restore, which includes building the key index. */
  async seed(): Promise<number> {
    const port = await freePorts(names.length)
    this.members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${port + at}`]))
    const [template, restore] = [join(this.folder, 'template.synod'), join(this.folder, 'seed.synod')]
    await this.start()
    await this.call('n1', 'ready')
    await this.call('n1', 'createTemplates')
    await this.call('n1', 'backup', template)
    await this.kill()
    for (const name of names) removeFolder(join(this.folder, name))
    await writeSeed(template, restore, this.options)
    const seconds = await secondsOf(async () => {
      await this.start({ restore })
      await this.until('write')
    })
    rmSync(restore)
    return seconds
  }

  async start(options: StartOptions = {}, started: readonly string[] = names): Promise<void> {
    const { heapMb, checkout = join(import.meta.dirname, '../..') } = this.options
    const library = pathToFileURL(join(checkout, 'cluster/src/app/index.ts')).href
    await Promise.all(
      started.map(name => {
        this.#processes.set(
          name,
          keepScript('./size/member.ts', [`--max-old-space-size=${heapMb}`, '--expose-gc']),
        )
        const data = join(this.folder, name)
        return this.#ask(name, { join: { ...options, library, name, members: this.members, data, secret } })
      }),
    )
  }

  async #ask(name: string, request: MemberRequest): Promise<unknown> {
    const child = this.#processes.get(name)
    if (child === undefined) throw new Error(`${name} is not running`)
    return (await child.ask(request, timeoutMs)).result
  }

  call<Call extends keyof Member>(
    name: string,
    call: Call,
    ...[argument]: Parameters<Member[Call]>
  ): Promise<ResultOf<Call>> {
    return this.#ask(name, { call, argument }) as Promise<ResultOf<Call>>
  }

  /** Waits until every member is ready, has built its indexes, and has run one operation. */
  async until(workload: Workload): Promise<void> {
    await Promise.all(
      names.map(async name => {
        await this.call(name, 'ready')
        let error: string | undefined
        await waitFor(`${workload} on ${name}`, timeoutMs, async () => {
          const readiness = await this.#get(name, 'readyz')
          const reason = await readiness.text()
          error = readiness.status === 503 ? reason : await this.call(name, 'attempt', workload)
          return error === undefined || undefined
        }).catch(cause => Promise.reject(new Error(`${cause}; last error: ${error}`)))
      }),
    )
  }

  /** `callers`: in each process. */
  async load(load: MemberLoad): Promise<Measured> {
    const results = await Promise.all(names.map(name => this.call(name, 'load', load)))
    const rate = results.reduce((sum, result) => sum + result.rate, 0)
    const cpu = results.reduce((sum, result) => sum + result.cpuUsPerSecond, 0)
    return { ...meanOf(results), rate, serverCpuUs: cpu / rate }
  }

  /** The maximum of each figure over the processes. */
  async usage(): Promise<Usage> {
    const all = await Promise.all(names.map(name => this.call(name, 'usage')))
    const max = (field: keyof Usage): number => Math.max(...all.map(usage => usage[field]))
    return {
      peakRssBytes: max('peakRssBytes'),
      heapBytes: max('heapBytes'),
      delayP99Ms: max('delayP99Ms'),
      delayMaxMs: max('delayMaxMs'),
    }
  }

  #get(name: string, path: string): Promise<Response> {
    const headers = { Authorization: `Bearer ${adminToken(secret)}`, Connection: 'close' }
    return fetch(`http://${this.members[name]}/_synod/${path}`, { headers })
  }

  /** The rows that a member's replicas have applied. */
  async rows(name: string): Promise<number> {
    const response = await this.#get(name, 'admin/groups')
    if (!response.ok) throw new Error(`cannot list the groups of ${name}: ${await response.text()}`)
    const groups = (await response.json()) as readonly { readonly keys?: number }[]
    return groups.reduce((sum, { keys = 0 }) => sum + keys, 0)
  }

  /** Without a graceful shutdown, so the next start replays the log. */
  async kill(killed: readonly string[] = names): Promise<void> {
    await Promise.all(killed.map(name => this.#processes.get(name)?.stop()))
  }

  async remove(): Promise<void> {
    await this.kill()
    removeFolder(this.folder)
  }
}
