/**
 * Bundles `synod/playwright`. It is a separate build that shares no chunk with the engine, so that a test worker loads
 * little, and a CommonJS project can `require` it.
 */
import type { OutputChunk } from 'rolldown'
import { compile } from './compile.ts'
import { sourcePaths } from './source-paths.ts'

export const playwrightEntry = 'cli/src/playwright/index.ts'

export function buildPlaywrightCode(dist: string): Promise<OutputChunk[]> {
  return compile({
    input: { 'synod/playwright': playwrightEntry },
    dir: dist,
    plugins: [sourcePaths('synod-cli', () => true)],
  })
}
