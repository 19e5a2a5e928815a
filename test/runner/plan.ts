/** Turns the words after `pnpm test` into a suite and its stages. */
import { type Changes, changedFiles, stagesConcerning } from './changes.ts'
import { type SuiteName, suiteNames } from './selection.ts'
import { root, type Stage } from './stage.ts'
import { stagesNamed, stagesOf } from './stages.ts'

export class UsageError extends Error {}

export interface Plan {
  readonly suite: SuiteName
  readonly stages: readonly Stage[]
  /** Lines that explain the selection of `changed`. */
  readonly reasons: readonly string[]
}

export const stageNames: readonly string[] = [
  ...new Set(stagesOf('all').flatMap(({ name, partOf = name }) => [partOf, name])),
]

/** Throws `UsageError`. */
export function planOf(words: readonly string[], clone: string = root): Plan {
  if (words[0] === 'changed') return planOfChanges(words.slice(1), clone)
  const suites = suiteNames.filter(name => words.includes(name))
  if (suites.length > 1) throw new UsageError(`choose either ${suites.join(' or ')}`)
  const suite = suites[0] ?? (words.length === 0 ? 'quick' : 'all')
  const names = words.filter(word => word !== suite)
  const stages = stagesOf(suite)
  for (const name of names) {
    if (!stageNames.includes(name)) throw new UsageError(`unknown stage: ${name}`)
    if (stagesNamed(stages, [name]).length === 0)
      throw new UsageError(`the suite "${suite}" has no stage ${name}; use: pnpm test all ${name}`)
  }
  return { suite, stages: names.length === 0 ? stages : stagesNamed(stages, names), reasons: [] }
}

function planOfChanges([base, ...extra]: readonly string[], clone: string): Plan {
  if (extra.length > 0) throw new UsageError('changed takes one argument at most: a branch or a commit')
  let changes: Changes
  try {
    changes = changedFiles(clone, base)
  } catch (cause) {
    throw new UsageError((cause as Error).message, { cause })
  }
  const all = stagesOf('all')
  const causes = new Map<string, string>()
  for (const file of changes.files) {
    const known = stagesConcerning(file)
    for (const { name } of stagesNamed(all, known ?? stageNames))
      if (!causes.has(name))
        causes.set(name, known === undefined ? `${file} (no rule limits its stages)` : file)
  }
  const stages = stagesNamed(all, ['lint', 'types', ...causes.keys()])
  const reasons = stages.map(({ name }) => `  ${name.padEnd(12)} ${causes.get(name) ?? 'always runs'}`)
  return {
    suite: 'all',
    stages,
    reasons: [`changed files since ${changes.base}: ${changes.files.length}`, ...reasons],
  }
}
