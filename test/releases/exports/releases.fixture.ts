/** Connects the steps of a comparison for the tests. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { breakingChanges } from './compare.ts'
import { declareCurrent, declareRelease } from './declarations.ts'
import { readExports } from './read-exports.ts'
import type { Exports, ObjectShape, Property } from './shape.ts'

/** Oldest first. Each has a program in usage/. */
const releases = ['cdf0ece', 'f3f364cc', 'd7cd9f5c', '686c67cb', '6d6827d0'] as const
export type Release = (typeof releases)[number]

/** The usage programs of a release and of its predecessors. */
export function usageOf(release: Release): string[] {
  return releases.slice(0, releases.indexOf(release) + 1).map(commit => `${commit}.ts`)
}

/** The caller removes it. */
export function temporaryFolder(): string {
  return realpathSync(mkdtempSync(join(tmpdir(), 'synod-exports-')))
}

/** Removes fields from the state of an exported actor type, or of the type that an exported function returns. */
function omitStateFields(exports: Exports, name: string, fields: readonly string[]): void {
  const value = exports.get(name)?.value as ObjectShape
  const type = (value.calls[0]?.result ?? value) as ObjectShape
  const start = type.properties.get('start')?.shape as ObjectShape
  const state = start.calls[0]?.result as ObjectShape
  for (const field of fields) expect((state.properties as Map<string, Property>).delete(field)).toBe(true)
}

/** Compares the working tree with a release: its usage programs, and `modules` or else all entry points. */
export async function breakingChangesSince(
  release: Release,
  modules?: readonly string[],
  replacedState: Readonly<Record<string, readonly string[]>> = {},
): Promise<Record<string, string>> {
  const [before, after] = [temporaryFolder(), temporaryFolder()]
  onTestFinished(() => {
    for (const folder of [before, after]) rmSync(folder, { recursive: true })
  })
  const released = readExports(await declareRelease(release, before), usageOf(release), modules)
  expect(released.errors, `the usage programs must compile with ${release}`).toEqual([])
  expect(released.exports.size).toBeGreaterThan(0)
  for (const [name, fields] of Object.entries(replacedState)) omitStateFields(released.exports, name, fields)
  const current = readExports(declareCurrent(after), usageOf(release), modules)
  expect(current.errors, `programs written for ${release} must still compile`).toEqual([])
  return breakingChanges(released.exports, current.exports)
}
