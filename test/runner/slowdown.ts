/** Imitates a slow CPU and a slow disk, to find tests that depend on the machine's speed. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, mkdtemp, realpath, rm } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findProgram } from '../programs.ts'

export interface SlowdownOptions {
  /** The tests get about 1/N of each core. */
  readonly cpuSlowdown?: number | undefined
  readonly fsyncDelayMs?: number | undefined
}

const execute = promisify(execFile)

/** Runs `work` on the slowed machine. The disk is slow only for programs that `work` starts with `env`. */
export async function withSlowdown<Result>(
  { cpuSlowdown = 1, fsyncDelayMs = 0 }: SlowdownOptions,
  work: (env: NodeJS.ProcessEnv) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(tmpdir(), 'synod-slowdown-'))
  const competitors: ChildProcess[] = []
  try {
    const env = fsyncDelayMs === 0 ? {} : await delayFsync(fsyncDelayMs, folder)
    while (competitors.length < cpuSlowdown - 1) competitors.push(await startCompetitor())
    const result = await work(env)
    if (competitors.some(({ exitCode, signalCode }) => exitCode !== null || signalCode !== null))
      throw new Error(
        'a busy process of --cpu-slowdown exited early, so the tests were not slowed as requested',
      )
    return result
  } finally {
    for (const competitor of competitors) competitor.kill('SIGKILL')
    await rm(folder, { recursive: true })
  }
}

/**
 * Starts a process with one busy thread per core. Like a stage, it has its own session, because Linux may divide CPU time
 * between sessions first. Its standard input closes when the runner exits, even after SIGKILL.
 */
async function startCompetitor(): Promise<ChildProcess> {
  const program = [
    `/* synod-cpu-slowdown of ${process.pid} */`,
    `for (let i = 0; i < ${availableParallelism()}; i++) new worker_threads.Worker('for (;;);', { eval: true });`,
    "process.stdin.on('close', () => process.exit()).resume()",
  ].join(' ')
  const child = spawn(process.execPath, ['--eval', program], {
    stdio: ['pipe', 'ignore', 'inherit'],
    detached: true,
  })
  await once(child, 'spawn')
  return child
}

/** Compiles `fsync-delay.c` into `folder`, and returns the environment that preloads it. */
async function delayFsync(delayMs: number, folder: string): Promise<NodeJS.ProcessEnv> {
  if (process.platform !== 'linux') throw new Error('--fsync-delay-ms works only on Linux')
  const compiler = findProgram(['cc', 'gcc', 'clang'], 'CC')
  if (compiler === undefined)
    throw new Error(
      '--fsync-delay-ms needs a C compiler (Debian: sudo apt-get install gcc), or its path in CC',
    )
  const library = join(folder, 'fsync-delay.so')
  const source = join(import.meta.dirname, 'fsync-delay.c')
  await execute(compiler, ['-shared', '-fPIC', `-DDELAY_MS=${delayMs}`, '-o', library, source])
  // Some programs under test drop their privileges.
  await chmod(folder, 0o711)
  const env = { LD_PRELOAD: `${library} ${process.env.LD_PRELOAD ?? ''}`.trim() }
  await checkPreloaded(env, library)
  return env
}

/** The dynamic linker only warns about a library that it cannot preload. */
async function checkPreloaded(env: NodeJS.ProcessEnv, library: string): Promise<void> {
  const args = ['--print', "fs.readFileSync('/proc/self/maps', 'utf8')"]
  const { stdout } = await execute(process.execPath, args, { env: { ...process.env, ...env } })
  if (!stdout.includes(await realpath(library)))
    throw new Error(
      `--fsync-delay-ms cannot preload ${library}; set TMPDIR to a path without spaces or colons that allows execution`,
    )
}
