/** One variant on real sockets. One process has the two callers, and the backend has all other members and workers. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { vi } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import type { Role } from './host.ts'
import type { Variant } from './matrix.ts'
import type { Host, Program } from './program.ts'
import { caseTimeoutMs } from './timeouts.ts'

const secret = 'the secret of the contract suite'
let tokenCount = 0

export class Deployment {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-contract-'))
  readonly #variant: Variant
  readonly #callers: Host
  readonly #backend: Host
  readonly #watchdogs = new Set<NodeJS.Timeout>()
  #started: Promise<void> | undefined
  #urls: readonly string[] = []
  #hasFailed = false

  constructor(program: Program, variant: Variant) {
    const relay = {
      readAccess: async () => ({ urls: this.#urls, token: await this.#token('read') }),
      callers: (name: string, ...args: unknown[]) => this.#callers.request(name, ...args),
      backend: (name: string, ...args: unknown[]) => this.#backend.request(name, ...args),
    }
    this.#variant = variant
    this.#callers = program.start(variant.build === 'sources' ? 'sources' : 'bundle', relay)
    this.#backend = program.start(variant.build === 'bundle' ? 'bundle' : 'sources', relay)
  }

  /** The first call starts the members and clients. */
  async run(title: string): Promise<void> {
    this.#started ??= this.#supervise('the startup', this.#start())
    await this.#started
    await this.#supervise('the case', this.#callers.request('run', title, this.#variant))
  }

  /** After a failure, the data folder is kept. */
  async stop(): Promise<void> {
    await Promise.all([this.#callers.kill(), this.#backend.kill()])
    if (!this.#hasFailed) rmSync(this.folder, { recursive: true })
  }

  async #start(): Promise<void> {
    const { caller, workers } = this.#variant
    const roles: Role[] = ['caller', caller === workers ? 'worker' : 'caller']
    const urls = await this.#startMembers(caller === 'member' ? roles : [])
    this.#urls = urls
    const credential = await this.#token('write')
    await Promise.all([
      this.#callers.request('connect', caller === 'client' ? roles : [], urls, credential),
      this.#backend.request('connect', workers === 'client' ? ['worker'] : [], urls, credential),
    ])
    await Promise.all([this.#callers.request('endStartup'), this.#backend.request('endStartup')])
  }

  async #token(access: 'read' | 'write'): Promise<string> {
    return this.#variant.token === 'operator'
      ? adminToken(secret)
      : await createToken(this.#urls[0] as string, access)
  }

  /** Returns their URLs. */
  async #startMembers(callers: readonly Role[]): Promise<string[]> {
    const { layout, workers } = this.#variant
    // With five members, each lacks some groups.
    const [length, replicas] = layout === 'single' ? [3, undefined] : [5, 3]
    const base = await freeBasePort()
    const nodes = Array.from({ length }, (_, at) => {
      const role = callers[at - (length - callers.length)]
      const host = role === undefined ? this.#backend : this.#callers
      return {
        name: `n${at + 1}`,
        port: base + at,
        host,
        role: role ?? (workers === 'member' ? 'worker' : 'storage'),
      }
    })
    const members = Object.fromEntries(nodes.map(({ name, port }) => [name, `127.0.0.1:${port}`]))
    for (const { name, port, host, role } of nodes)
      await host.request('join', role, port, {
        name,
        members,
        replicas,
        secret,
        data: join(this.folder, name),
      })
    await Promise.all([this.#callers.request('ready'), this.#backend.request('ready')])
    await Promise.all([
      this.#callers.request('linked', length - 1),
      this.#backend.request('linked', length - 1),
    ])
    return Object.values(members).map(address => `http://${address}/_synod`)
  }

  async #supervise(subject: string, work: Promise<void>): Promise<void> {
    const hang = Promise.withResolvers<never>()
    const message = `${subject} hangs; it may be waiting for a timeout in test/contract/timeouts.ts`
    const timer = setTimeout(() => hang.reject(new Error(message)), caseTimeoutMs)
    this.#watchdogs.add(timer)
    try {
      await Promise.race([work, hang.promise])
      // While other cases finish, the machine may just be slow.
      for (const watchdog of this.#watchdogs) watchdog.refresh()
    } catch (error) {
      this.#hasFailed = true
      const output = `callers: ${this.#callers.output()}\nbackend: ${this.#backend.output()}`
      throw new Error(`${(error as Error).message}\ndata: ${this.folder}\n${output}`)
    } finally {
      clearTimeout(timer)
      this.#watchdogs.delete(timer)
    }
  }
}

/** As `synod token create`. A new cluster rejects it until it has agreed on its version. */
function createToken(url: string, access: 'read' | 'write'): Promise<string> {
  return vi.waitFor(async () => {
    const response = await fetch(`${url}/admin/tokens/${access}${++tokenCount}`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${adminToken(secret)}`, 'content-type': 'application/json' },
      body: JSON.stringify({ [access]: ['app'] }),
    })
    const text = await response.text()
    assert(response.ok, text)
    const { token, pendingNodes } = JSON.parse(text)
    assert.deepEqual(pendingNodes, [])
    return token
  })
}
