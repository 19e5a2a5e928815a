/** Processes of one script, and typed calls to them. */
import { type ChildHandle, keepScript } from './children.ts'

export type Methods<Api> = Record<keyof Api, (argument: never) => Promise<unknown>>
type ResultOf<Api extends Methods<Api>, Call extends keyof Api> = Awaited<ReturnType<Api[Call]>>
type Request<Settings, Api> =
  | { readonly start: Settings }
  | { readonly call: keyof Api; readonly argument: never }

export const processCount = 3
/** For one call, such as a restore. */
export const timeoutMs = 3_600_000

export class Processes<Api extends Methods<Api>> {
  readonly #children: readonly ChildHandle<{ readonly result: unknown }>[]

  constructor(script: string, nodeFlags: readonly string[] = [], count = processCount) {
    this.#children = Array.from({ length: count }, () => keepScript(script, nodeFlags))
  }

  get pids(): number[] {
    return this.#children.flatMap(({ pid }) => pid ?? [])
  }

  async start<Settings>(settings: (at: number) => Settings): Promise<void> {
    await Promise.all(this.#children.map((child, at) => child.ask({ start: settings(at) }, timeoutMs)))
  }

  /** A process handles one call at a time. `at` wraps around. */
  async call<Call extends keyof Api>(
    at: number,
    call: Call,
    ...[argument]: Parameters<Api[Call]>
  ): Promise<ResultOf<Api, Call>> {
    const response = await this.#children[at % this.#children.length]?.ask({ call, argument }, timeoutMs)
    return response?.result as ResultOf<Api, Call>
  }

  callAll<Call extends keyof Api>(
    call: Call,
    ...args: Parameters<Api[Call]>
  ): Promise<ResultOf<Api, Call>[]> {
    return Promise.all(this.#children.map((_, at) => this.call(at, call, ...args)))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map(child => child.stop()))
  }
}

/** The side of the script. An error ends its process, and so the benchmark. */
export function serve<Settings, Api extends Methods<Api>>(open: (settings: Settings) => Promise<Api>): void {
  let api: Api | undefined
  process.on('disconnect', () => process.exit(1))
  process.on('message', async (request: Request<Settings, Api>) => {
    if ('start' in request) api = await open(request.start)
    process.send?.({ result: 'call' in request ? await api?.[request.call](request.argument) : undefined })
  })
}
