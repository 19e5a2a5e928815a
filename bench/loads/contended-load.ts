/**
 * The load of the contended bench, in its own process: each client reads two of a few lists, and adds an entry to both.
 */

import {
  type Client,
  IndefiniteError,
  type Operation,
  Refused,
  Unavailable,
} from '../../cluster/src/client/index.ts'
import { connectAsOwner } from '../../test/as-owner.fixture.ts'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { scriptArgument } from '../harness/children.ts'

export interface ContendedLoad {
  readonly urls: readonly string[]
  readonly clients: number
  readonly keys: number
  readonly seconds: number
  /** `pauses`: after a conflict, try again after a random pause, as optimistic transactions usually do. */
  readonly retry: 'turns' | 'pauses'
}

export type ContendedResult = Measured & { readonly gaveUp: number; readonly done: number }

const keyspace = 'kv'
const deadlineMs = 10_000
const pauseMs = { first: 2, most: 100 } as const
const maxEntries = 20

type List = readonly number[]
const added = (list: List, entry: number): List => [...list, entry].slice(-maxEntries)

function inTurn(client: Client, keys: readonly string[], entry: number): Promise<void> {
  return client.transaction(async tx => {
    const lists = await Promise.all(keys.map(key => tx.get<List>(keyspace, key)))
    for (const [at, key] of keys.entries()) tx.put(keyspace, key, added(lists[at] ?? [], entry))
  })
}

async function withPauses(client: Client, keys: readonly string[], entry: number): Promise<void> {
  const until = performance.now() + deadlineMs
  for (let attempt = 1; ; attempt++) {
    const found = await Promise.all(keys.map(key => client.get<List>(keyspace, key)))
    const operations = keys.flatMap((key, at): Operation[] => [
      { op: 'check', keyspace, key, version: found[at]?.version ?? 0 },
      { op: 'put', keyspace, key, value: added(found[at]?.value ?? [], entry) },
    ])
    try {
      await client.run(operations)
      return
    } catch (error) {
      if (!(error instanceof Refused)) throw error
      const pause = Math.random() * Math.min(pauseMs.first * 2 ** attempt, pauseMs.most)
      if (performance.now() + pause >= until) throw new Unavailable('too many conflicts')
      await new Promise(resolve => setTimeout(resolve, pause))
    }
  }
}

async function load({ urls, clients, keys, seconds, retry }: ContendedLoad): Promise<ContendedResult> {
  const latencies = new Latencies()
  const transact = retry === 'turns' ? inTurn : withPauses
  const until = performance.now() + seconds * 1_000
  let [done, gaveUp] = [0, 0]
  const run = async (index: number) => {
    const client = connectAsOwner(urls, { deadlineMs })
    for (let round = index; performance.now() < until; round += 1) {
      const first = round % keys
      const second = (first + 1 + (index % (keys - 1))) % keys
      const began = performance.now()
      try {
        await transact(client, [`hot-${first}`, `hot-${second}`], round)
        done++
        if (performance.now() < until) latencies.add(performance.now() - began)
      } catch (error) {
        if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
        gaveUp++
      }
    }
    client.close()
  }
  await Promise.all(Array.from({ length: clients }, (_, index) => run(index)))
  return { ...latencies.measured(seconds), gaveUp, done }
}

process.stdout.write(JSON.stringify(await load(scriptArgument<ContendedLoad>())))
