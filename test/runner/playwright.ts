/** Runs tests with Playwright, and counts them from its report. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { binary, type Count, firstLines, run, type StageContext } from './stage.ts'

interface Suite {
  readonly suites?: readonly Suite[]
  readonly specs: readonly Spec[]
}

interface Spec {
  readonly file: string
  readonly title: string
  readonly ok: boolean
  readonly tests: readonly {
    readonly annotations: readonly { readonly type: string; readonly description?: string }[]
    readonly results: readonly { readonly errors: readonly { readonly message: string }[] }[]
  }[]
}

interface PlaywrightReport extends Suite {
  readonly suites: readonly Suite[]
  readonly errors: readonly { readonly message?: string }[]
  readonly stats: { readonly expected: number; readonly unexpected: number; readonly skipped: number }
}

/** Tests that did not run, because one before them failed, count as failures. */
export async function playwright(
  context: StageContext,
  config: string,
  args: readonly string[],
): Promise<Count> {
  const reportFile = join(context.folder, 'report.json')
  const options = ['test', '--config', config, '--reporter=list,json', ...args]
  const { code } = await run(context, binary('playwright'), options, {
    PLAYWRIGHT_JSON_OUTPUT_FILE: reportFile,
  })
  if (!existsSync(reportFile)) throw new Error(`playwright exited with code ${code} and wrote no report`)
  return countOf(JSON.parse(readFileSync(reportFile, 'utf8')) as PlaywrightReport, code)
}

function countOf({ suites, errors, stats }: PlaywrightReport, code: number): Count {
  const failed = stats.unexpected + stats.skipped
  return {
    passed: stats.expected,
    failed: failed === 0 && code !== 0 ? 1 : failed,
    failures: [...suites.flatMap(failuresOf), ...errors.map(({ message }) => message ?? 'unknown error')],
  }
}

function failuresOf({ suites = [], specs }: Suite): string[] {
  const failed = specs.filter(({ ok }) => !ok).map(failureOf)
  return [...failed, ...suites.flatMap(failuresOf)]
}

/** With its cause: the end of the output may be all that a reader has. */
function failureOf({ file, title, tests }: Spec): string {
  const causes = tests.flatMap(({ results, annotations }) => [
    ...results.flatMap(({ errors }) => errors.map(({ message }) => firstLines(message))),
    ...annotations.flatMap(({ type, description }) => (description ? [`${type}: ${description}`] : [])),
  ])
  return [`${file}: ${title}`, ...causes].join('\n    ')
}
