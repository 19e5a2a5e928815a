/** Connects the steps of a comparison for the tests. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { breakingChanges, brokenImplementations } from './compare.ts'
import { type Declarations, declareCurrent, declareRelease } from './declarations.ts'
import { readExports } from './read-exports.ts'
import type { Exports, ObjectShape, Property } from './shape.ts'

/** Oldest first. Each has a program in usage/. */
const releases = ['cdf0ece', 'f3f364cc', 'd7cd9f5c', '686c67cb', '6d6827d0', '6908c58a', '759e6106'] as const
export type Release = (typeof releases)[number]
/** From this release on, wrappers and mocks of the exported types must keep compiling. */
const firstImplemented: Release = '6908c58a'

/** The usage programs of a release and of its predecessors. */
export function usageOf(release: Release): string[] {
  return releases.slice(0, releases.indexOf(release) + 1).map(commit => `${commit}.ts`)
}

/** The caller removes it. */
export function temporaryFolder(): string {
  return realpathSync(mkdtempSync(join(tmpdir(), 'synod-exports-')))
}

/** Changes a declaration file until the test ends. */
export function plantIn({ folder }: Declarations, file: string, from: string | RegExp, to: string): void {
  const path = join(folder, file)
  const text = readFileSync(path, 'utf8')
  expect(text).toMatch(from)
  writeFileSync(path, text.replace(from, to))
  onTestFinished(() => writeFileSync(path, text))
}

/** Removes fields from the state of an exported actor type, or of the type that an exported function returns. */
function omitStateFields(exports: Exports, name: string, fields: readonly string[]): void {
  const value = exports.get(name)?.value as ObjectShape
  const type = (value.calls[0]?.result ?? value) as ObjectShape
  const start = type.properties.get('start')?.shape as ObjectShape
  const state = start.calls[0]?.result as ObjectShape
  for (const field of fields) expect((state.properties as Map<string, Property>).delete(field)).toBe(true)
}

/** Compares the working tree with a release: its usage programs, and `modules` or else all its entry points. */
export async function breakingChangesSince(
  release: Release,
  modules?: readonly string[],
  replacedState: Readonly<Record<string, readonly string[]>> = {},
): Promise<Record<string, string>> {
  const [before, after] = [temporaryFolder(), temporaryFolder()]
  onTestFinished(() => {
    for (const folder of [before, after]) rmSync(folder, { recursive: true })
  })
  const declarations = await declareRelease(release, before)
  // An entry point that the release lacks cannot break a program written for it.
  const compared = modules ?? Object.keys(declarations.entryPoints)
  const released = readExports(declarations, usageOf(release), compared)
  expect(released.errors, `the usage programs must compile with ${release}`).toEqual([])
  expect(released.exports.size).toBeGreaterThan(0)
  for (const [name, fields] of Object.entries(replacedState)) omitStateFields(released.exports, name, fields)
  const current = readExports(declareCurrent(after), usageOf(release), compared)
  expect(current.errors, `programs written for ${release} must still compile`).toEqual([])
  const keepsMocks = releases.indexOf(release) >= releases.indexOf(firstImplemented)
  return {
    ...(keepsMocks && brokenImplementations(released.exports, current.exports)),
    ...breakingChanges(released.exports, current.exports),
  }
}
