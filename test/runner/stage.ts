/** The contract of a stage of `pnpm test`, and how a stage runs programs. */
import { spawn } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'

export interface Count {
  readonly passed: number
  readonly failed: number
  /** Repeated in the summary, because the end of the output may be all that a reader has. */
  readonly failures?: readonly string[]
}

export interface StageContext {
  readonly seed: number
  /** The `TMPDIR` of the stage's programs. It is kept if the stage fails. */
  readonly folder: string
  /** Aborts when the run is interrupted or the stage times out. */
  readonly signal: AbortSignal
  write(text: string): void
}

export interface Stage {
  readonly name: string
  /** The name that selects all parts of a split stage, such as `processes` for `processes-2`. */
  readonly partOf?: string
  run(context: StageContext): Promise<Count>
}

export const root: string = join(import.meta.dirname, '..', '..')

export function binary(name: string): string {
  return join(root, 'test', 'node_modules', '.bin', name)
}

interface Exit {
  readonly code: number
  /** The end of the output on both streams, at most `maxOutputLength` characters. */
  readonly output: string
}

const maxOutputLength = 1_000_000
const drainMs = 1_000
/** Loading modules is most of a node's start. By default the cache would follow `TMPDIR`, and start empty in each stage. */
const sharedCache: NodeJS.ProcessEnv = { NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache') }

/** Runs a program in its own process group. No member of the group outlives the program or an aborted stage. */
export function run(
  { seed, folder, signal, write }: StageContext,
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<Exit> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const child = spawn(command, args, {
      cwd: root,
      env: { ...sharedCache, ...process.env, TMPDIR: folder, SYNOD_TEST_SEED: String(seed), ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    })
    const killGroup = (): void => {
      if (child.pid !== undefined) kill(-child.pid)
    }
    signal.addEventListener('abort', killGroup)
    let output = ''
    const pipes = [child.stdout, child.stderr]
    for (const pipe of pipes) {
      pipe.setEncoding('utf8').on('data', (text: string) => {
        write(text)
        output = (output + text).slice(-maxOutputLength)
      })
    }
    child.on('error', reject)
    child.on('exit', () => {
      killGroup()
      // A process outside the group may hold the pipes open. The immediate runs after their last output has been read.
      for (const pipe of pipes) setTimeout(() => setImmediate(() => pipe.destroy()), drainMs).unref()
    })
    child.on('close', code => {
      signal.removeEventListener('abort', killGroup)
      if (signal.aborted) reject(signal.reason)
      else resolve({ code: code ?? 1, output })
    })
  })
}

/** Kills a process, or with a negative id its group, unless it has already exited. */
export function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // macOS reports EPERM for a group that has only zombies.
    if (code !== 'ESRCH' && !(code === 'EPERM' && process.platform === 'darwin')) throw error
  }
}

/** Runs a tool of the project that passes or fails as a whole. */
export async function tool(context: StageContext, name: string, args: readonly string[]): Promise<Count> {
  const { code, output } = await run(context, binary(name), args)
  if (code === 0) return { passed: 1, failed: 0 }
  return { passed: 0, failed: 1, failures: [firstLines(`${name} ${args.join(' ')}\n${output}`)] }
}

export function sum(counts: readonly Count[]): Count {
  return {
    passed: counts.reduce((total, { passed }) => total + passed, 0),
    failed: counts.reduce((total, { failed }) => total + failed, 0),
    failures: counts.flatMap(({ failures = [] }) => failures),
  }
}

/** The start of a failure message, indented for the summary. */
export function firstLines(message: string): string {
  return stripVTControlCharacters(message).trimEnd().split(/\n+/).slice(0, 12).join('\n    ')
}
