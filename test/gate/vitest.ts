/** Runs tests with Vitest, and counts them from its report. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { type Count, firstLines, root, run, type Say } from './stage.ts'

interface VitestReport {
  readonly numPassedTests: number
  readonly numFailedTests: number
  readonly numPendingTests: number
  readonly success: boolean
  readonly testResults: readonly {
    readonly name: string
    readonly status: string
    readonly message: string
    readonly assertionResults: readonly {
      readonly fullName: string
      readonly status: string
      readonly failureMessages: readonly string[] | null
    }[]
  }[]
}

/** Some tests are about Linux alone. */
const skipsSome = process.platform !== 'linux'

/** Skipped tests and files that cannot be loaded count as failures, so that nothing is silently left out. */
export async function vitest(say: Say, config: string, leftOut: readonly string[] = []): Promise<Count> {
  const folder = await mkdtemp(join(tmpdir(), 'synod-test-'))
  try {
    const file = join(folder, 'report.json')
    const where = ['--config', config, '--root', root, ...leftOut.map(path => `--exclude=${path}`)]
    const reports = ['--reporter=default', '--reporter=json', `--outputFile.json=${file}`]
    const { code } = await run(say, join(root, 'node_modules', '.bin', 'vitest'), [
      'run',
      ...where,
      ...reports,
    ])
    return countOf(JSON.parse(await readFile(file, 'utf8')) as VitestReport, code)
  } catch (error) {
    say(`vitest --config ${config} left no report: ${error}\n`)
    return { passed: 0, failed: 1 }
  } finally {
    await rm(folder, { recursive: true })
  }
}

function countOf(report: VitestReport, code: number): Count {
  const failed = report.numFailedTests + (skipsSome ? 0 : report.numPendingTests)
  return {
    passed: report.numPassedTests,
    failed: failed === 0 && (code !== 0 || !report.success) ? 1 : failed,
    failures: report.testResults.flatMap(failuresOf),
  }
}

function failuresOf(file: VitestReport['testResults'][number]): string[] {
  const name = relative(root, file.name)
  const failed = file.assertionResults.filter(
    ({ status }) => status !== 'passed' && !(skipsSome && status === 'skipped'),
  )
  if (failed.length === 0) return file.status === 'passed' ? [] : [`${name}: ${firstLines(file.message)}`]
  return failed.map(
    ({ fullName, status, failureMessages }) =>
      `${name}: ${fullName}: ${firstLines(failureMessages?.join('\n') || status)}`,
  )
}
