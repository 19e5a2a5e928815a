/**
 * Counters with one writer each, which add 1 again and again. They compare the value with the numbers of requested and
 * of acknowledged additions. A lost addition is missing for good, whatever is written later.
 */

import assert from 'node:assert/strict'
import { type Client, type ConnectOptions, IndefiniteError, Unavailable } from '@synod/cluster/client'
import { connectAsOwner } from '../as-owner.fixture.ts'

const count = 16

interface Counter {
  readonly key: string
  /** The number of acknowledged additions, and of all requested ones. */
  acknowledged: number
  asked: number
}

export class Writers {
  readonly #client: Client
  readonly #counters: readonly Counter[]
  readonly #work: Promise<unknown>
  #stopped = false
  #writes = 0

  /** Starts at once, on its own keys. */
  constructor(urls: readonly string[], prefix: string, options: ConnectOptions = {}) {
    this.#client = connectAsOwner(urls, options)
    this.#counters = Array.from({ length: count }, (_, number) => {
      return { key: `${prefix}-${number}`, acknowledged: 0, asked: 0 }
    })
    this.#work = Promise.all(this.#counters.map(counter => this.#count(counter)))
  }

  /** The number of acknowledged additions so far. */
  get writes(): number {
    return this.#writes
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#work
    this.#client.close()
  }

  /**
   * Counters that are behind the acknowledged additions, or ahead of the requested ones. Throws if nothing was
   * acknowledged, because that proves nothing.
   */
  async wrong(urls: readonly string[], options: ConnectOptions = {}): Promise<string[]> {
    assert.ok(this.#writes > 0, 'no write was acknowledged')
    const client = connectAsOwner(urls, options)
    const found = await Promise.all(
      this.#counters.map(async ({ key, acknowledged, asked }) => {
        const value = Number((await client.get('kv', key))?.value ?? 0)
        const right = value >= acknowledged && value <= asked
        return right ? [] : [`${key} is ${value}; acknowledged ${acknowledged}, asked for ${asked}`]
      }),
    )
    client.close()
    return found.flat()
  }

  async #count(counter: Counter): Promise<void> {
    const add = { op: 'add', keyspace: 'kv', key: counter.key, amount: 1, initial: 0 } as const
    while (!this.#stopped) {
      counter.asked += 1
      try {
        await this.#client.run([add])
        counter.acknowledged += 1
        this.#writes += 1
      } catch (error) {
        if (!(error instanceof IndefiniteError || error instanceof Unavailable)) throw error
      }
    }
  }
}
