/** Compiles TypeScript to JavaScript for installed packages. */
import { isBuiltin } from 'node:module'
import { join } from 'node:path'
import { type InputOption, type OutputChunk, type OutputOptions, type Plugin, rolldown } from 'rolldown'
import { embeddedWorker } from './embedded-worker.ts'

export const root: string = join(import.meta.dirname, '../../cluster', '..')

/** All packages but ours. */
export const others = /^(?!@synod\/)[^./]/

interface How extends Omit<OutputOptions, 'plugins'> {
  readonly input: InputOption
  /** The packages that stay imports. The code of all others becomes part of the output. */
  readonly external?: RegExp
  readonly plugins?: readonly Plugin[]
  /** Names in the code, and the expressions that take their places. */
  readonly define?: Readonly<Record<string, string>>
}

export async function compile({
  input,
  external = others,
  plugins = [],
  define = {},
  ...output
}: How): Promise<OutputChunk[]> {
  const bundle = await rolldown({
    cwd: root,
    input,
    platform: 'node',
    external,
    transform: { target: 'es2023', define: { ...define } },
    // Of a package that is imported for a part that was left out, nothing is loaded.
    treeshake: { moduleSideEffects: false },
    plugins: [embeddedWorker, ...plugins],
  })
  const written = await bundle.write({ entryFileNames: '[name].js', chunkFileNames: '[name].js', ...output })
  await bundle.close()
  return written.output.filter(file => file.type === 'chunk')
}

/** The names of the packages that the code imports. */
export function importedBy(chunks: readonly OutputChunk[]): string[] {
  const own = new Set(chunks.map(({ fileName }) => fileName))
  const imported = chunks.flatMap(({ imports, dynamicImports }) => [...imports, ...dynamicImports])
  const packages = imported.filter(id => !own.has(id) && !isBuiltin(id))
  return [...new Set(packages.map(packageName))].sort()
}

/** `hono/html` → `hono`. */
export function packageName(id: string): string {
  return id.split('/', id.startsWith('@') ? 2 : 1).join('/')
}
