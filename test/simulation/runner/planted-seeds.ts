/**
 * The record of the seeds that catch each planted bug. Every test run replays them, and searches for another seed if a
 * change has made them harmless. `--search-planted` updates the record.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Suite } from '../suite.ts'
import { type Failure, isFailure, taskOf } from './batch.ts'
import type { Processes } from './pool.ts'

const file = join(import.meta.dirname, '..', 'planted', 'seeds.json')

/** A planted bug must be caught within this many seeds. */
export const plantedWithin = 1000
/**
 * The number of seeds kept for each bug. There are several, because a change of the protocols changes every history.
 */
const kept = 3

type Recorded = Readonly<Record<string, Readonly<Record<string, readonly number[]>>>>

function recorded(): Recorded {
  return JSON.parse(readFileSync(file, 'utf8')) as Recorded
}

export function seedsOf(suite: Suite, planted: string): readonly number[] {
  return recorded()[suite.name]?.[planted] ?? []
}

/** The first recorded seed that catches the bug; otherwise the lowest seed that does. */
export async function catchPlanted(
  processes: Processes,
  suite: Suite,
  planted: string,
  jobs: number,
): Promise<Failure | undefined> {
  for (const seed of seedsOf(suite, planted)) {
    const outcome = await processes.run(taskOf({ suite, planted }, seed))
    if (isFailure(outcome)) return outcome
  }
  const [found] = await searchPlanted(processes, suite, planted, jobs, 1)
  return found
}

/** The first seeds that catch the bug, starting with 1. */
export async function searchPlanted(
  processes: Processes,
  suite: Suite,
  planted: string,
  jobs: number,
  count: number = kept,
): Promise<readonly Failure[]> {
  const found: Failure[] = []
  for (let seed = 1; seed <= plantedWithin && found.length < count; seed += jobs) {
    const seeds = Array.from({ length: Math.min(jobs, plantedWithin + 1 - seed) }, (_, index) => seed + index)
    const outcomes = await Promise.all(seeds.map(one => processes.run(taskOf({ suite, planted }, one))))
    found.push(...outcomes.filter(isFailure))
  }
  return found.slice(0, count)
}

export function record(suite: Suite, planted: string, seeds: readonly number[]): void {
  const before = recorded()
  const bugs = { ...before[suite.name], [planted]: seeds }
  // Bugs that the suite no longer has are dropped.
  const known = suite.planted.filter(bug => bug in bugs).map(bug => [bug, bugs[bug]] as const)
  const after = { ...before, [suite.name]: Object.fromEntries(known) }
  // One line for each bug, as the formatter writes it.
  const text = JSON.stringify(after, undefined, 2).replaceAll(/\[[\d,\s]*\]/g, list =>
    JSON.stringify(JSON.parse(list)).replaceAll(',', ', '),
  )
  writeFileSync(file, `${text}\n`)
}
