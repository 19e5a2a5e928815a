/** A mock of an external service. Each request takes a second, and is recorded. */
import { setTimeout as sleep } from 'node:timers/promises'

interface RequestOptions {
  readonly idempotencyKey: string
  readonly signal: AbortSignal
}

export class MockApi {
  readonly values = new Map<string, string>()
  /** The paths of the requests, in the order in which they started. */
  readonly requests: string[] = []
  maxRunning = 0
  #running = 0

  /** A path without a value returns itself. */
  async get(path: string, { signal }: RequestOptions): Promise<string> {
    this.requests.push(path)
    this.maxRunning = Math.max(this.maxRunning, ++this.#running)
    await sleep(1_000, undefined, { signal }).finally(() => this.#running--)
    return this.values.get(path) ?? path
  }

  async put(path: string, value: string, options: RequestOptions): Promise<void> {
    await this.get(path, options)
    this.values.set(path, value)
  }

  reset(): void {
    this.values.clear()
    this.requests.length = 0
    this.maxRunning = 0
  }
}

export const api = new MockApi()
