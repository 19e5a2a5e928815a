/** Three members, `connect` workers with a scoped token, and a mock payment service. */

import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { GroupStatus } from '@synod/actors'
import { vi } from 'vitest'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { applicationFlags } from '../build/programs.ts'
import { type Handlers, openChannel, type Request } from '../contract/channel.ts'
import { pollTimeoutMs } from '../timeouts.ts'

export interface ChargeCall {
  readonly order: string
  readonly tenant: string
  /** The receipts of the calls in progress when it arrived, including its own. */
  readonly concurrent: readonly number[]
}

/** Makes calls overlap. */
const chargeLatencyMs = 300

/** It deduplicates by key, also after a refund. */
export class PaymentService extends EventEmitter<{ charge: [worker: string, order: string] }> {
  /** The order of each idempotency key. */
  readonly charges = new Map<string, string>()
  readonly refunds = new Set<string>()
  readonly screened = new Set<string>()
  /** The index of a call is its receipt. */
  readonly calls: ChargeCall[] = []
  readonly #open = new Set<number>()

  handlersFor(worker: string): Handlers {
    return {
      screen: (order: string) => void this.screened.add(order),
      refund: (key: string) => void this.refunds.add(key),
      charge: async (key: string, order: string, tenant: string): Promise<number> => {
        const receipt = this.calls.length
        this.calls.push({ order, tenant, concurrent: [...this.#open.add(receipt)] })
        this.charges.set(key, order)
        this.emit('charge', worker, order)
        await sleep(chargeLatencyMs)
        this.#open.delete(receipt)
        return receipt
      },
    }
  }

  /** Charges minus refunds. An order that was charged under two keys appears twice. */
  paidOrders(): string[] {
    for (const key of this.refunds) assert(this.charges.has(key), `${key} was refunded without a charge`)
    return [...this.charges].flatMap(([key, order]) => (this.refunds.has(key) ? [] : order)).sort()
  }
}

interface Host {
  readonly child: ChildProcess
  readonly request: Request
  readonly exited: Promise<unknown>
}

const names = ['n1', 'n2', 'n3']
const secret = 'the secret of the workflow test'

export class WorkflowCluster {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-workflows-'))
  readonly service = new PaymentService()
  /** The processes that exited without `kill`. */
  readonly crashes: string[] = []
  readonly urls: string[]
  token = ''
  readonly #basePort: number
  readonly #hosts = new Map<string, Host>()
  #generation = 0
  #tokenRequests = 0

  constructor(basePort: number) {
    this.#basePort = basePort
    this.urls = names.map((_, at) => `http://127.0.0.1:${basePort + at}/_synod`)
  }

  /** Starts the members with empty folders. */
  async bootstrap(restore?: string): Promise<void> {
    this.#generation += 1
    await Promise.all(names.map(name => this.startMember(name, restore)))
    const init = { method: 'PUT', body: JSON.stringify({ write: ['app'] }) }
    // A new cluster rejects the request until it has agreed on its version. A request that times out may use up its name.
    const { token } = await vi.waitFor(
      () => this.#admin<{ token: string }>(`tokens/workers${++this.#tokenRequests}`, init),
      pollTimeoutMs,
    )
    this.token = token
  }

  startMember(name: string, restore?: string): Promise<void> {
    const members = Object.fromEntries(names.map((one, at) => [one, `127.0.0.1:${this.#basePort + at}`]))
    const data = join(this.folder, `${name}-${this.#generation}`)
    return this.#fork(name)('join', this.#basePort + names.indexOf(name), {
      name,
      members,
      secret,
      data,
      restore,
    })
  }

  startWorker(name: string, version: number): Promise<void> {
    return this.#fork(name)('work', version, this.urls, this.token)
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
    const child = fork(join(import.meta.dirname, 'workflows-host.fixture.ts'), {
      execArgv: ['--max-old-space-size=256', ...applicationFlags],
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
