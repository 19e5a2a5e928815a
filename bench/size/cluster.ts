/** Three library processes with a limited heap. */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { GroupStatus } from '@synod/actors'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import type { CapacityStatus } from '../../cluster/src/node/capacity/monitor.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import type { NodeStatusReport } from '../../cluster/src/node/status/node-status.ts'
import type { SlowLink } from '../../test/processes/slow-link.fixture.ts'
import type { Measured } from '../figures/figure.ts'
import { meanOf } from '../figures/mean.ts'
import { type ChildHandle, keepScript, run } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { programsOf } from '../harness/programs.ts'
import { waitFor } from '../harness/wait.ts'
import type { Member, MemberLoad, MemberRequest, MemberSettings, Usage, Workload } from './member.ts'
import { type Contents, writeSeed } from './seed.ts'

export const names = ['n1', 'n2', 'n3'] as const
const host = '127.0.0.1'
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
  #firstPort = 0
  #link: SlowLink | undefined
  readonly #processes = new Map<string, ChildHandle<{ readonly result: unknown }>>()

  constructor(options: ClusterOptions) {
    this.options = options
  }

  /** Starts from a generated backup. Returns the seconds of the restore, which includes building the key index. */
  async seed(): Promise<number> {
    this.#firstPort = await freePorts(2 * names.length)
    const [template, restore] = [join(this.folder, 'template.synod'), join(this.folder, 'seed.synod')]
    await this.start()
    await this.call('n1', 'ready')
    await this.call('n1', 'createTemplates')
    await this.call('n1', 'backup', template)
    await this.kill()
    await writeSeed(template, restore, this.options)
    const seconds = await this.restore(restore)
    rmSync(restore)
    return seconds
  }

  /** Replaces all data. Returns the seconds until every member serves queries. */
  async restore(file: string): Promise<number> {
    await this.erase()
    const seconds = await secondsOf(async () => {
      await this.start({ restore: file })
      await this.until('list')
    })
    await this.until('write')
    await Promise.all(names.map(name => this.#untilCheckpoint(name)))
    return seconds
  }

  /** Backups and transfers read the last checkpoint, in which an index that was just built is still unfinished. */
  async #untilCheckpoint(name: string): Promise<void> {
    await waitFor(`a checkpoint on ${name}`, timeoutMs, async () => {
      const groups = await this.#admin<readonly GroupStatus[]>(name, 'groups')
      return groups.every(({ applied, flushed }) => flushed === applied) || undefined
    })
  }

  /** Restarts all members, so that they reach each other through `link`, or directly. */
  async restartBehind(link: SlowLink | undefined): Promise<void> {
    await this.kill()
    this.#link?.close()
    this.#link = link
    for (const name of names) await link?.forward(host, this.#advertisedPort(name), this.#port(name))
    await this.start()
    await this.until('write')
  }

  #advertisedPort(name: string): number {
    return this.#firstPort + (names as readonly string[]).indexOf(name)
  }

  #port(name: string): number {
    return this.#advertisedPort(name) + (this.#link === undefined ? 0 : names.length)
  }

  url(name: string): string {
    return `http://${host}:${this.#port(name)}/_synod`
  }

  /** Runs `synod` with the sources and the heap limit of the members. */
  cli(...args: readonly string[]): Promise<string> {
    const program = [`--max-old-space-size=${this.options.heapMb}`, programsOf(this.options.checkout).cli]
    return run(process.execPath, [...program, ...args], { timeoutMs })
  }

  async start(options: StartOptions = {}, started: readonly string[] = names): Promise<void> {
    const { heapMb } = this.options
    const { library } = programsOf(this.options.checkout)
    const members = Object.fromEntries(names.map(name => [name, `${host}:${this.#advertisedPort(name)}`]))
    await Promise.all(
      started.map(name => {
        this.#processes.set(
          name,
          keepScript('./size/member.ts', [`--max-old-space-size=${heapMb}`, '--expose-gc']),
        )
        const data = join(this.folder, name)
        return this.#ask(name, {
          join: { ...options, library, name, members, port: this.#port(name), data, secret },
        })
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
    return fetch(`${this.url(name)}/${path}`, { headers })
  }

  async #admin<Body>(name: string, path: string): Promise<Body> {
    const response = await this.#get(name, `admin/${path}`)
    if (!response.ok) throw new Error(`cannot get the ${path} of ${name}: ${await response.text()}`)
    return (await response.json()) as Body
  }

  /** Whether a member is ready, and its replicas hold all actors. */
  async hasAllRows(name: string): Promise<boolean> {
    const { ready, groups } = await this.#admin<NodeStatusReport>(name, 'now')
    return ready && groups.reduce((sum, { member }) => sum + (member?.keys ?? 0), 0) >= this.options.actors
  }

  /** The used pages of a member's state files. The node samples them periodically. */
  dataBytes(name: string): Promise<number> {
    return waitFor(`the data size of ${name}`, 60_000, async () => {
      const { fullness } = await this.#admin<{ fullness: CapacityStatus }>(name, 'status')
      return fullness.disk.state?.usedBytes || undefined
    })
  }

  /** Without a graceful shutdown, so the next start replays the log. */
  async kill(killed: readonly string[] = names): Promise<void> {
    await Promise.all(killed.map(name => this.#processes.get(name)?.stop()))
  }

  async erase(erased: readonly string[] = names): Promise<void> {
    await this.kill(erased)
    for (const name of erased) removeFolder(join(this.folder, name))
  }

  async remove(): Promise<void> {
    this.#link?.close()
    await this.kill()
    removeFolder(this.folder)
  }
}
