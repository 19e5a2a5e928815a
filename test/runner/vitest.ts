/** Runs tests with Vitest, and counts them from its report. */
import { existsSync, readFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { binary, type Count, firstLines, root, run, type StageContext } from './stage.ts'

interface VitestReport {
  readonly numPassedTests: number
  readonly success: boolean
  readonly testResults: readonly {
    readonly name: string
    readonly status: string
    readonly message: string
    readonly startTime: number
    readonly endTime: number
    readonly assertionResults: readonly {
      readonly fullName: string
      readonly status: string
      readonly failureMessages: readonly string[] | null
    }[]
  }[]
}

/** Some tests are about Linux alone. */
const skipsSome = process.platform !== 'linux'

export interface VitestRun {
  readonly config: string
  /** Relative to the project's root. */
  readonly files: readonly string[]
  readonly args?: readonly string[]
}

/** Skipped tests and files that did not run count as failures. */
export async function vitest(context: StageContext, { config, files, args = [] }: VitestRun): Promise<Count> {
  const reportFile = join(context.folder, 'report.json')
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${reportFile}`]
  const paths = files.map(file => resolve(root, file))
  const options = ['run', '--config', config, '--allowOnly=false', ...reporters, ...args]
  const { code } = await run(context, binary('vitest'), [...options, ...paths])
  if (!existsSync(reportFile)) throw new Error(`vitest exited with code ${code} and wrote no report`)
  const report = JSON.parse(readFileSync(reportFile, 'utf8')) as VitestReport
  context.write(slowestFiles(report))
  const absent = paths.filter(path => !report.testResults.some(({ name }) => name === path))
  const failures = [
    ...report.testResults.flatMap(failuresOf),
    ...absent.map(path => `${relative(root, path)}: the file was selected but did not run`),
  ]
  if (failures.length === 0 && (code !== 0 || !report.success))
    failures.push(`vitest exited with code ${code}; see "Unhandled Errors" above`)
  return { passed: report.numPassedTests, failed: failures.length, failures }
}

function slowestFiles({ testResults }: VitestReport): string {
  const lines = testResults
    .map(({ name, startTime, endTime }) => ({ name, seconds: (endTime - startTime) / 1_000 }))
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, 10)
    .map(({ name, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${relative(root, name)}\n`)
  return `slowest files, without their setup:\n${lines.join('')}`
}

function failuresOf(file: VitestReport['testResults'][number]): string[] {
  const name = relative(root, file.name)
  const failed = file.assertionResults.filter(
    ({ status }) => status !== 'passed' && !(skipsSome && status === 'skipped'),
  )
  // If the file did not load or its `beforeAll` failed, the cause is in the file's message.
  const hasOwnError = file.status !== 'passed' && (file.message !== '' || failed.length === 0)
  return [
    ...(hasOwnError ? [`${name}: ${firstLines(file.message)}`] : []),
    ...failed.map(
      ({ fullName, status, failureMessages }) =>
        `${name}: ${fullName}: ${firstLines(failureMessages?.join('\n') || status)}`,
    ),
  ]
}
