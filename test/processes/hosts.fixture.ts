/** Members and `connect` workers with a scoped token, as child processes that a test controls over IPC. */
import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { GroupStatus } from '@synod/actors'
import { onTestFinished, vi } from 'vitest'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { applicationFlags } from '../build/programs.ts'
import { type Handlers, openChannel, type Request } from '../contract/channel.ts'
import { pollTimeoutMs } from '../timeouts.ts'

interface Host {
  readonly child: ChildProcess
  readonly request: Request
  readonly exited: Promise<unknown>
}

export interface Topology {
  readonly members: number
  readonly replicas?: number
}

export const secret = 'the secret of the test hosts'

/** The program handles the requests `join` and `work`. Its processes are killed when the test ends. */
export class HostCluster<Service extends { handlersFor(host: string): Handlers }> {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-hosts-'))
  readonly service: Service
  readonly members: readonly string[]
  /** The program and the command line arguments of the processes that start from now on. */
  program: string
  args: readonly string[] = []
  /** The processes that exited without `kill`. */
  readonly crashes: string[] = []
  readonly urls: string[]
  token = ''
  readonly #replicas: number | undefined
  readonly #basePort: number
  readonly #hosts = new Map<string, Host>()
  #generation = 0
  #tokenRequests = 0

  constructor(basePort: number, program: string, service: Service, topology: Topology = { members: 3 }) {
    this.#basePort = basePort
    this.program = program
    this.#replicas = topology.replicas
    this.service = service
    this.members = Array.from({ length: topology.members }, (_, at) => `n${at + 1}`)
    this.urls = this.members.map((_, at) => `http://127.0.0.1:${basePort + at}/_synod`)
    onTestFinished(async ({ task }) => {
      await this.killAll()
      if (task.result?.state === 'fail') console.error(`data and logs: ${this.folder}`)
      else rmSync(this.folder, { recursive: true })
    })
  }

  /** Starts the members with empty folders. */
  async bootstrap(restore?: string): Promise<void> {
    this.#generation += 1
    await Promise.all(this.members.map(name => this.startMember(name, restore)))
    const init = { method: 'PUT', body: JSON.stringify({ write: ['app'] }) }
    // A new cluster rejects the request until it has agreed on its version. A request that times out may use up its name.
    const { token } = await vi.waitFor(
      () => this.#admin<{ token: string }>(`tokens/workers${++this.#tokenRequests}`, init),
      pollTimeoutMs,
    )
    this.token = token
  }

  startMember(name: string, restore?: string): Promise<void> {
    const members = Object.fromEntries(
      this.members.map((one, at) => [one, `127.0.0.1:${this.#basePort + at}`]),
    )
    const data = join(this.folder, `${name}-${this.#generation}`)
    return this.#fork(name)('join', this.#basePort + this.members.indexOf(name), {
      name,
      members,
      secret,
      data,
      restore,
      replicas: this.#replicas,
    })
  }

  startWorker(name: string, ...args: unknown[]): Promise<void> {
    return this.#fork(name)('work', this.urls, this.token, ...args)
  }

  host(name: string): Host {
    return this.#hosts.get(name) ?? assert.fail(`${name} is not running`)
  }

  leader(): Promise<string> {
    return vi.waitFor(async () => {
      const groups = await this.#admin<GroupStatus[]>('groups')
      return groups.find(({ group }) => group.startsWith('app'))?.leader ?? assert.fail('there is no leader')
    }, pollTimeoutMs)
  }

  async kill(name: string): Promise<void> {
    const { child, exited } = this.host(name)
    this.#hosts.delete(name)
    child.kill('SIGKILL')
    await exited
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.#hosts.keys()].map(name => this.kill(name)))
  }

  #fork(name: string): Request {
    const child = fork(this.program, this.args, {
      execArgv: ['--max-old-space-size=256', '--expose-gc', ...applicationFlags],
    })
    const request = openChannel(child, this.service.handlersFor(name))
    const exited = once(child, 'exit').then(() => this.#hosts.has(name) && this.crashes.push(name))
    this.#hosts.set(name, { child, request, exited })
    return request
  }

  async #admin<Body>(path: string, init?: RequestInit): Promise<Body> {
    const headers = { authorization: `Bearer ${adminToken(secret)}`, 'content-type': 'application/json' }
    const response = await fetch(`${this.urls[0]}/admin/${path}`, { ...init, headers })
    const text = await response.text()
    assert(response.ok, text)
    return JSON.parse(text)
  }
}
