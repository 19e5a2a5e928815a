/** Runs stages one after another, and summarizes their results. */
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { processesWith, until } from '../processes/cluster.fixture.ts'
import { MissingProgramError } from '../programs.ts'
import { type Count, firstLines, kill, type Stage, type StageContext, sum } from './stage.ts'

export interface PipelineOptions extends Omit<StageContext, 'folder'> {
  readonly stopOnFailure: boolean
  /** A stage fails if a program that it needs is missing. */
  readonly requireAllStages: boolean
  /** Catches what a test's own timeout cannot, such as an endless synchronous loop. */
  readonly stageTimeoutMs: number
}

interface Outcome extends Count {
  /** Why the stage did not run. */
  readonly notRun?: string
}

export interface StageResult extends Outcome {
  readonly name: string
  readonly seconds: number
  /** The temporary files of a failed stage. */
  readonly keptFolder?: string
}

export async function runStages(stages: readonly Stage[], options: PipelineOptions): Promise<StageResult[]> {
  const results: StageResult[] = []
  for (const stage of stages) {
    const failed = results.findLast(result => result.failed > 0)
    if (failed !== undefined && (options.stopOnFailure || options.signal.aborted)) {
      const notRun = options.signal.aborted ? 'interrupted' : `${failed.name} failed`
      results.push({ name: stage.name, passed: 0, failed: 0, seconds: 0, notRun })
    } else results.push(await runStage(stage, options))
  }
  return results
}

async function runStage(stage: Stage, options: PipelineOptions): Promise<StageResult> {
  options.write(`\n=== ${stage.name}\n`)
  const startMs = performance.now()
  const folder = await mkdtemp(join(tmpdir(), 'synod-'))
  // Some programs under test drop their privileges.
  await chmod(folder, 0o711)
  const outcome = await outcomeOf(stage, folder, options)
  await killLeftovers(folder, options.write)
  const isKept = outcome.failed > 0 && !options.signal.aborted && (await readdir(folder)).length > 0
  if (!isKept) await rm(folder, { recursive: true })
  const seconds = Math.round((performance.now() - startMs) / 1_000)
  return { ...outcome, name: stage.name, seconds, ...(isKept ? { keptFolder: folder } : {}) }
}

async function outcomeOf(stage: Stage, folder: string, options: PipelineOptions): Promise<Outcome> {
  const { seed, write, stageTimeoutMs, requireAllStages } = options
  const timeout = AbortSignal.timeout(stageTimeoutMs)
  const failure = (message: string): Outcome => ({ passed: 0, failed: 1, failures: [firstLines(message)] })
  try {
    const count = await stage.run({ seed, write, folder, signal: AbortSignal.any([options.signal, timeout]) })
    return count.passed + count.failed === 0 ? failure('the stage ran no test') : count
  } catch (error) {
    if (timeout.aborted) return failure(`the stage timed out after ${stageTimeoutMs / 1_000} s`)
    if (error instanceof MissingProgramError)
      return { passed: 0, failed: requireAllStages ? 1 : 0, notRun: error.message }
    return failure(error instanceof Error ? error.message : String(error))
  }
}

/**
 * Detached clusters leave the stage's process group. They run Node and name the stage's folder; a pager or an editor
 * on one of their logs only names the folder.
 */
async function killLeftovers(folder: string, write: StageContext['write']): Promise<void> {
  await until('the processes of the stage have exited', () => {
    const leftovers = processesWith(`${folder}/`).filter(
      ({ command }) => /^(\S*\/)?node /.test(command) || command.startsWith(process.execPath),
    )
    for (const { pid, command } of leftovers) {
      write(`killing leftover process ${pid}: ${command.slice(0, 200)}\n`)
      kill(pid)
    }
    return leftovers.length === 0
  })
}

/** The text ends with the line `N passed, N failed`. */
export function summarize(
  results: readonly StageResult[],
  rerunCommand: (stage: string) => string,
): { readonly text: string; readonly isSuccess: boolean } {
  const details = results
    .filter(({ failed }) => failed > 0)
    .flatMap(({ name, failures = [], keptFolder }) => [
      ...failures.map(failure => `\nnot ok: ${name}: ${failure}`),
      `\nto repeat the stage: ${rerunCommand(name)}`,
      ...(keptFolder === undefined ? [] : [`its temporary files are kept in ${keptFolder}`]),
    ])
  const rows = results.map(({ name, passed, failed, seconds, notRun }) => {
    const status =
      notRun === undefined ? `${passed} ok, ${failed} not ok, ${seconds} s` : `did not run: ${notRun}`
    return `${name.padEnd(12)} ${status}`
  })
  const totalSeconds = results.reduce((total, { seconds }) => total + seconds, 0)
  const { passed, failed } = sum(results)
  if (passed + failed === 0) details.push('\nnot ok: no test ran')
  const lines = [...details, '', ...rows, `${'total'.padEnd(12)} ${totalSeconds} s`, '']
  return {
    text: [...lines, `${passed} passed, ${failed} failed`].join('\n'),
    isSuccess: failed === 0 && passed > 0,
  }
}
