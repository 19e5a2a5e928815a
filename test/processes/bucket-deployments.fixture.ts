/**
 * A small hosting platform for a single process. It starts a new process before it stops the old one, checks health over HTTP,
 * rolls back by removing the new process, and restarts only a process that has exited.
 */
import type { IncomingMessage } from 'node:http'
import { expect } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { Random } from '../../runtime/src/simulation/random.ts'
import { until } from './cluster.fixture.ts'
import type { Machine, Platform } from './disposable.fixture.ts'
import type { Fault, Minio } from './minio.fixture.ts'

export interface BucketRequest {
  /** The user agent, which contains the name of the machine. */
  readonly agent: string
  readonly method: string
  /** Decoded, with the query. */
  readonly url: string
}

export function bucketRequestOf({ headers, method = '', url = '' }: IncomingMessage): BucketRequest {
  return { agent: headers['user-agent'] ?? '', method, url: decodeURIComponent(url) }
}

/** Each read of the head has one such request, after one listing (HD8). */
export const readsHeadRecord = ({ method, url }: BucketRequest): boolean =>
  method === 'GET' && /^[^?]*-head\/\d+/.test(url)
export const readsSegment = ({ method, url }: BucketRequest): boolean =>
  method === 'GET' && /^[^?]*\.log\/\d+/.test(url)

export interface Instance {
  readonly machine: Machine
  readonly port: number
}

/**
 * A replaced process reads the head every 1.25 seconds, and waits for at most twice the timeout of a silent writer, which
 * is 13 reads with the lease of these tests. A count, unlike a time, does not grow on a slow machine.
 */
const maxReadsWithoutService = 30

export async function isReady({ machine, port }: Instance): Promise<boolean> {
  if (!machine.isRunning()) return false
  // A process listens only after its restore.
  const response = await fetch(`http://127.0.0.1:${port}/_synod/readyz`).catch(() => undefined)
  await response?.body?.cancel()
  return response?.ok === true
}

export class Orchestrator {
  readonly platform: Platform
  readonly random: Random
  /** Sees each request to the bucket. */
  fault: ((request: BucketRequest) => Fault | undefined) | undefined
  readonly #instances: Instance[] = []
  #current: Instance | undefined
  #headReads = 0

  constructor(platform: Platform, minio: Minio, random: Random) {
    this.platform = platform
    this.random = random
    minio.fault = incoming => {
      const request = bucketRequestOf(incoming)
      if (readsHeadRecord(request) && this.#current && request.agent.includes(this.#current.machine.name))
        this.#headReads++
      return this.fault?.(request)
    }
  }

  /** The process that the platform keeps, and restarts if it exits. */
  get current(): Instance {
    return this.#current ?? expect.fail('nothing has been deployed')
  }

  async launch(changes: Parameters<Platform['launch']>[0] = {}): Promise<Instance> {
    const port = await freeBasePort()
    const instance = { machine: this.platform.launch(changes, port), port }
    this.#instances.push(instance)
    return instance
  }

  /** Starts a process, and resolves when it alone serves and has acknowledged a write. */
  async startBeside(changes: Parameters<Platform['launch']>[0] = {}): Promise<Instance> {
    const instance = await this.launch(changes)
    const { machine } = instance
    await until(`${machine.name} is ready`, async () => !machine.isRunning() || (await isReady(instance)))
    await this.expectOnlyServer(instance)
    return instance
  }

  /** The changes stay in the configuration. */
  async deploy(changes: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const next = await this.startBeside(changes)
    const old = this.#current?.machine
    if (old !== undefined) expect(await old.stop(), old.stderr).toBe(0)
    this.platform.options = { ...this.platform.options, ...changes }
    this.#current = next
  }

  /** Waits until the current process serves, and restarts it if it exits. Resolves to a description of what happened. */
  async recover(): Promise<string> {
    const survivor = this.current
    const { machine } = survivor
    this.#headReads = 0
    const isStuck = (): boolean => this.#headReads > maxReadsWithoutService
    await until(
      `${machine.name} serves or exits`,
      async () => !machine.isRunning() || isStuck() || (await isReady(survivor)),
    )
    if (isStuck()) expect.fail(`${machine.name} neither serves nor exits: ${machine.stderr}`)
    if (machine.isRunning()) {
      await this.expectOnlyServer(survivor)
      return 'the process serves'
    }
    const keepsFolder = this.random.chance(0.5)
    this.#current = await this.startBeside(keepsFolder ? { data: machine.data } : {})
    return `restarted on ${keepsFolder ? 'the same' : 'an empty'} folder`
  }

  /** The invariant: exactly this process serves, and it has exactly the acknowledged writes. */
  async expectOnlyServer(instance: Instance): Promise<void> {
    await this.platform.write(instance.machine)
    for (const other of this.#instances) {
      if (other === instance || !other.machine.isRunning()) continue
      expect(await isReady(other), `${other.machine.name} is also ready`).toBe(false)
      expect(await other.machine.send(), `${other.machine.name} also serves`).toBeTypeOf('string')
    }
  }
}
