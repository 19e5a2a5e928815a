/**
 * The load of the put bench, in its own process: callers in a closed loop over one client. It gets its task once as
 * an argument, or repeatedly as messages.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { Unavailable } from '../../cluster/src/client/index.ts'
import { connectAsOwner } from '../../test/as-owner.fixture.ts'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { scriptArgument } from '../harness/children.ts'

export interface PutLoad {
  readonly urls: readonly string[]
  readonly ca?: string | undefined
  /** Default: kv. */
  readonly keyspace?: string
  readonly callers: number
  readonly warmUpSeconds: number
  readonly seconds: number
  readonly keys: number
  readonly valueBytes: number
}

export type PutResult = Measured & {
  readonly failed: number
  readonly firstFailure: string
  /** Puts and processor seconds of the whole run, including the warm-up. */
  readonly done: number
  readonly cpuSeconds: number
}

/** After a rejection. Immediate retries would keep the node overloaded. */
const backoffMs = 100

async function load(options: PutLoad): Promise<PutResult> {
  const { urls, callers, keys, keyspace = 'kv' } = options
  const usedBefore = process.cpuUsage()
  const client = connectAsOwner(urls, { ca: options.ca })
  const value = 'v'.repeat(options.valueBytes)
  const latencies = new Latencies()
  let failed = 0
  let rejected = 0
  let done = 0
  let firstFailure = ''
  const from = performance.now() + options.warmUpSeconds * 1_000
  const until = from + options.seconds * 1_000
  const caller = async (index: number) => {
    for (let call = index; performance.now() < until; call += callers) {
      const began = performance.now()
      try {
        await client.put(keyspace, `key-${(call * 7_919) % keys}`, value)
      } catch (error) {
        if (error instanceof Unavailable && error.message.startsWith('overloaded:')) {
          rejected += 1
          await sleep(backoffMs)
        } else {
          failed += 1
          firstFailure ||= String(error)
        }
        continue
      }
      const ended = performance.now()
      done += 1
      if (ended >= from && ended < until) latencies.add(ended - began)
    }
  }
  await Promise.all(Array.from({ length: callers }, (_, index) => caller(index)))
  client.close()
  const { user, system } = process.cpuUsage(usedBefore)
  return {
    ...latencies.measured(options.seconds),
    rejected,
    failed,
    firstFailure,
    done,
    cpuSeconds: (user + system) / 1e6,
  }
}

if (process.send === undefined) process.stdout.write(JSON.stringify(await load(scriptArgument<PutLoad>())))
else process.on('message', async (options: PutLoad) => process.send?.(await load(options)))
