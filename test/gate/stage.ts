/** A stage of `pnpm test`, and how it runs programs. */
import { spawn } from 'node:child_process'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'

export interface Count {
  readonly passed: number
  readonly failed: number
  /** Failures that are repeated at the end, because the output above is long. */
  readonly failures?: readonly string[]
}
export type Say = (text: string) => void

export interface Stage {
  readonly name: string
  run(say: Say): Promise<Count>
}

export const root = join(import.meta.dirname, '..', '..')
const bin = (name: string) => join(root, 'node_modules', '.bin', name)

interface Ended {
  readonly code: number
  /** The last line that the program printed. */
  readonly last: string
}

interface RunOptions {
  /** Runs at a lower priority, with the processor time that others leave. */
  readonly leisurely?: true
  /** Added to the variables of this process. */
  readonly env?: NodeJS.ProcessEnv
}

export function run(
  say: Say,
  command: string,
  args: readonly string[],
  { leisurely, env }: RunOptions = {},
): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      cwd: root,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    if (leisurely && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL)
    let tail = ''
    child.stderr.on('data', (data: Buffer) => say(data.toString()))
    child.stdout.on('data', (data: Buffer) => {
      say(data.toString())
      tail = (tail + data.toString()).slice(-2_000)
    })
    child.on('error', reject)
    child.on('close', code => resolve({ code: code ?? 1, last: tail.trimEnd().split('\n').at(-1) ?? '' }))
  })
}

/** Runs a program of the project that passes or fails as a whole. */
export async function tool(say: Say, name: string, args: readonly string[]): Promise<Count> {
  const { code } = await run(say, bin(name), args)
  return code === 0 ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 }
}

/** Of the message of a failure, indented for the summary. */
export function firstLines(message: string): string {
  return stripVTControlCharacters(message).split(/\n+/).slice(0, 12).join('\n    ')
}
