/** Adds latency to connections on this machine, by routing them through `relay.c`. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findProgram } from '../../test/programs.ts'
import { run } from './children.ts'
import { owned } from './cleanup.ts'

/** A loopback port, or the path of a Unix socket. */
type Address = number | string
export type Route = readonly [listen: Address, target: Address]

/** Compiles the relay into `folder`, and returns its path. */
export async function compileRelay(folder: string): Promise<string> {
  const compiler = findProgram(['cc', 'gcc', 'clang'], 'CC')
  if (process.platform !== 'linux' || compiler === undefined)
    throw new Error('a network delay needs Linux and a C compiler (Debian: sudo apt-get install gcc)')
  const program = join(folder, 'relay')
  await run(compiler, ['-O2', '-o', program, join(import.meta.dirname, 'relay.c')], { timeoutMs: 60_000 })
  return program
}

export class DelayedNetwork {
  readonly #program: string
  readonly #oneWayUs: number
  /** Each stops a relay, and resolves to its median one-way delay in microseconds. */
  readonly #stops: (() => Promise<number>)[] = []

  constructor(program: string, roundTripMs: number) {
    this.#program = program
    this.#oneWayUs = (roundTripMs * 1_000) / 2
  }

  /** Starts one relay for these routes. */
  async forward(routes: readonly Route[]): Promise<void> {
    const args = [this.#oneWayUs, ...routes.flat()].map(String)
    // Linux schedules a new session as a separate group, so the relay competes less with the load that it delays.
    const relay = owned(spawn(this.#program, args, { stdio: ['pipe', 'pipe', 'inherit'], detached: true }))
    const lines = createInterface({ input: relay.stdout })[Symbol.asyncIterator]()
    const readLine = async (): Promise<string> => {
      const { done, value } = await lines.next()
      if (done) throw new Error(`the relay for ${routes.join(' ')} exited early`)
      return value
    }
    await readLine()
    this.#stops.push(async () => {
      relay.stdin.destroy()
      return Number(await readLine())
    })
  }

  /** Stops the relays. Resolves to the median delay that each has added to a round trip, in microseconds. */
  close(): Promise<number[]> {
    return Promise.all(this.#stops.splice(0).map(async stop => 2 * (await stop())))
  }
}
