/** Bundles `synod/browser` and `synod/react`. They are a separate build, so that they share no chunk with code for Node.js. */
import type { OutputChunk } from 'rolldown'
import { compile } from './compile.ts'

export const browserEntries = {
  browser: 'library/src/browser/index.ts',
  react: 'library/src/browser/react.ts',
}

export function buildBrowserCode(folder: string): Promise<OutputChunk[]> {
  return compile({
    input: browserEntries,
    dir: folder,
    chunkFileNames: 'browser-[name].js',
    // Frameworks with server components accept hooks only in modules with this directive.
    banner: ({ name }) => (name === 'react' ? "'use client';" : ''),
  })
}
