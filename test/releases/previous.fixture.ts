/** The previous release, which runs beside the current code during a rolling upgrade. */
import { rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type * as current from '../../library/src/index.ts'
import { checkOut, previousCommit } from './released.ts'

/** Returns a folder with its sources, which is removed when the test ends. */
export async function previousSources(): Promise<string> {
  const source = await checkOut(previousCommit)
  onTestFinished(() => rmSync(source, { recursive: true }))
  return source
}

/** Loads the package `synod` of the release. */
export function libraryIn(source: string): typeof current {
  return createRequire(join(source, 'library/src/index.ts'))('synod')
}
