/** Runs tests with Playwright, and counts them from its report. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Count, firstLines, root, run, type Say } from './stage.ts'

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
export async function playwright(say: Say, config: string): Promise<Count> {
  const folder = await mkdtemp(join(tmpdir(), 'synod-test-'))
  try {
    const file = join(folder, 'report.json')
    const program = join(root, 'test', 'node_modules', '.bin', 'playwright')
    const args = ['test', '--config', config, '--reporter=list,json']
    const { code } = await run(say, program, args, { env: { PLAYWRIGHT_JSON_OUTPUT_FILE: file } })
    return countOf(JSON.parse(await readFile(file, 'utf8')) as PlaywrightReport, code)
  } catch (error) {
    say(`playwright --config ${config} left no report: ${error}\n`)
    return { passed: 0, failed: 1 }
  } finally {
    await rm(folder, { recursive: true })
  }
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
