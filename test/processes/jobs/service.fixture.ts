/** The external service that the jobs call. It records every attempt. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Handlers } from '../../contract/channel.ts'
import { until } from '../cluster.fixture.ts'
import type { JobArgs, JobType } from './model.fixture.ts'

export interface Call extends JobArgs {
  readonly type: JobType
  readonly host: string
  readonly atMs: number
  /** The receipts of the calls in progress when it arrived, including its own. */
  readonly concurrent: readonly number[]
}

export interface HeldCall extends Call {
  release(): void
}

/** Makes calls overlap. */
const latencyMs = 150

export class JobService {
  /** The index of a call is its receipt. */
  readonly calls: Call[] = []
  readonly #open = new Set<number>()
  #hold: ((call: Call) => Promise<void> | undefined) | undefined

  handlersFor(host: string): Handlers {
    return {
      call: async (type: JobType, args: JobArgs): Promise<number> => {
        const receipt = this.calls.length
        const fails = args.failsOnce && this.attemptsOf(args.id) === 0
        const call: Call = {
          ...args,
          type,
          host,
          atMs: performance.now(),
          concurrent: [...this.#open.add(receipt)],
        }
        this.calls.push(call)
        await (this.#hold?.(call) ?? sleep(latencyMs))
        this.#open.delete(receipt)
        if (fails) throw new Error('the service is busy')
        return receipt
      },
    }
  }

  attemptsOf(id: string): number {
    return this.calls.filter(call => call.id === id).length
  }

  /** Withholds the response to the next call of a job that would succeed at once. */
  async hold(type: JobType, matches: (call: Call) => boolean = () => true): Promise<HeldCall> {
    let held: HeldCall | undefined
    this.#hold = call => {
      if (held || call.failsOnce || call.type !== type || !matches(call)) return undefined
      return new Promise(release => {
        held = { ...call, release }
      })
    }
    await until(`a worker runs one of the ${type}`, () => held !== undefined)
    return held as HeldCall
  }
}
