/** Compares the linearizability checker's results with the expected results in a folder of Jepsen logs. */
import { readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { parseJepsenLog } from '../../cli/src/verify/checkers/jepsen-log.fixture.ts'
import { checkLinearizability } from '../../cli/src/verify/checkers/linearizability.ts'

export interface Result {
  readonly path: string
  /** Absent if the history passed. */
  readonly problem?: string
}

const manifestName = 'expected.json'
const fileProblems: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  ENOTDIR: 'is not a folder',
  EISDIR: 'is a folder, not a file',
}

/** Yields at least one result. Unusable input is a failed result, not an exception. */
export function* checkFolder(folder: string): Generator<Result> {
  let files: string[]
  try {
    files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map(name => join(folder, name))
      .sort()
  } catch (error) {
    return yield failure(folder, error)
  }
  const manifests = files.filter(file => basename(file) === manifestName)
  if (manifests.length === 0) return yield { path: folder, problem: `contains no ${manifestName}` }
  const expected: [string, boolean][] = []
  for (const manifest of manifests) {
    try {
      expected.push(...readManifest(manifest))
    } catch (error) {
      return yield failure(manifest, error)
    }
  }
  for (const [path, isLinearizable] of expected) yield checkHistory(path, isLinearizable)
  const listed = new Set(expected.map(([path]) => path))
  for (const path of files) {
    if (path.endsWith('.log') && !listed.has(path))
      yield { path, problem: `is not listed in ${manifestName}` }
  }
}

function readManifest(path: string): [string, boolean][] {
  const manifest: unknown = JSON.parse(readText(path))
  if (typeof manifest !== 'object' || manifest === null || Array.isArray(manifest)) {
    throw new Error('must be an object that maps file names to true or false')
  }
  const entries = Object.entries(manifest)
  if (entries.length === 0) throw new Error('lists no histories')
  return entries.map(([name, value]) => {
    if (typeof value !== 'boolean') throw new Error(`the value of "${name}" must be true or false`)
    return [join(dirname(path), name), value]
  })
}

function checkHistory(path: string, isLinearizable: boolean): Result {
  try {
    const { verdict } = checkLinearizability(parseJepsenLog(readText(path)))
    if (verdict === 'unknown') return { path, problem: 'the checker reached its search budget' }
    if ((verdict === 'ok') === isLinearizable) return { path }
    return {
      path,
      problem: isLinearizable
        ? 'expected no violation, but found one'
        : 'expected a violation, but found none',
    }
  } catch (error) {
    return failure(path, error)
  }
}

function readText(path: string): string {
  // TextDecoder removes a byte order mark.
  const text = new TextDecoder().decode(readFileSync(path))
  if (text.includes('\0')) throw new Error('is not UTF-8 text')
  if (text.trim() === '') throw new Error('is empty')
  return text
}

function failure(path: string, error: unknown): Result {
  const { code = '', message } = error as NodeJS.ErrnoException
  return {
    path,
    problem: error instanceof SyntaxError ? `invalid JSON: ${message}` : (fileProblems[code] ?? message),
  }
}
