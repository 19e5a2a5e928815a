/**
 * A build plugin for the modules that find programs and pages relative to their own source file. The package
 * keeps those files in the source layout, so each module gets the `import.meta` that it would have there.
 */
import { posix, relative, sep } from 'node:path'
import type { Plugin } from 'rolldown'
import { root } from './compile.ts'

/** Stands for the path from a chunk to the output folder, which is unknown until the modules have been assigned. */
const outputFolder = '__outputFolder__'

/** `folder` corresponds to the repository's root, and is relative to the output folder. */
export function sourcePaths(folder: string, appliesTo: (file: string) => boolean): Plugin {
  return {
    name: 'source-paths',
    transform(code: string, file: string): string | null {
      if (!code.includes('import.meta') || !appliesTo(file)) return null
      const url = `new URL('${outputFolder}/${folder}/${sourcePath(file)}', import.meta.url)`
      return code
        .replace(/(new URL\('[^']+)\.ts(', import\.meta\.url\))/g, '$1.js$2')
        .replaceAll('import.meta.url', `${url}.href`)
        .replaceAll(
          'import.meta.dirname',
          `process.getBuiltinModule('node:url').fileURLToPath(new URL('.', ${url}))`,
        )
    },
    renderChunk: (code, { fileName }) =>
      code.replaceAll(outputFolder, posix.relative(posix.dirname(fileName), '.')),
  }
}

export function sourcePath(file: string): string {
  return relative(root, file).replaceAll(sep, '/')
}
