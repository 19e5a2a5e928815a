/** What the files in `cases/` use. They run in the deployment's processes, so they assert with `node:assert`. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '@synod/cluster/client'
import type { Application, Connected, JoinOptions } from '@synod/library'
import { type Handlers, openChannel, type Request } from './channel.ts'
import type { Variant } from './matrix.ts'

export interface Warning {
  readonly message: string
  readonly code: unknown
}

/** Available in both processes. */
export interface TaskContext {
  readonly app: Application
  /** `synod/client`, with the variant's token. */
  readonly db: Client
}

export interface CaseContext extends TaskContext {
  /** A second caller of the same kind. It runs saga steps if the workers are of that kind; `app` never does. */
  readonly other: Application
  readonly variant: Variant
  /** The warnings and errors that this process has logged. */
  readonly warnings: readonly Warning[]
  /** Connects a further client. Where tokens are scoped, it has only `--read app`. */
  connectReader(): Promise<Connected>
}

export type Case = (context: CaseContext) => Promise<void>

/** All cases of a deployment run concurrently, so each needs its own keys. */
export interface Feature extends Pick<JoinOptions, 'actors' | 'runs'> {
  readonly cases: Readonly<Record<string, Case>>
  /** Only the full suite runs them. */
  readonly slowCases?: Readonly<Record<string, Case>>
  /** For `inBackend`. */
  readonly tasks?: Readonly<Record<string, (context: TaskContext, ...args: never[]) => Promise<unknown>>>
}

export const handlers: Handlers = {}
export const request: Request = openChannel(process, handlers)

/** Runs a task in the other process. */
export const inBackend: Request = (task, ...args) => request('backend', `task ${task}`, ...args)

/** Calls a service that a case provides, from any process. Saga steps use it for their side effects. */
export const callService: Request = (name, ...args) => request('callers', `service ${name}`, ...args)

export function provideService(name: string, handler: Handlers[string]): void {
  handlers[`service ${name}`] = handler
}

/** The timeout of the case limits the wait. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  for (let ms = 100; !(await condition()); ms = Math.min(1.5 * ms, 1_000)) await sleep(ms)
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index)
}

export function sorted(numbers: readonly number[]): number[] {
  return numbers.toSorted((one, other) => one - other)
}

/** Runs `loops` concurrent loops of `rounds` calls each, and returns all results. */
export async function repeat<Result>(
  loops: number,
  rounds: number,
  call: () => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  const loop = async (): Promise<void> => {
    for (const _ of range(rounds)) results.push(await call())
  }
  await Promise.all(range(loops).map(loop))
  return results
}
