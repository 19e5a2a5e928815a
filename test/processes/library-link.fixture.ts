/** Lets a project in a temporary folder import the library from the sources, without building the package. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const sources = join(import.meta.dirname, '..', '..', 'library', 'src')

/** The source file of each entry point. */
export const libraryPaths = {
  synod: join(sources, 'index.ts'),
  'synod/strict': join(sources, 'index.ts'),
  'synod/browser': join(sources, 'browser', 'index.ts'),
} as const

export function linkLibrary(project: string): void {
  const folder = join(project, 'node_modules', 'synod')
  mkdirSync(folder, { recursive: true })
  const manifest = { type: 'module', exports: { '.': './index.js', './*': './*.js' } }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  for (const [name, source] of Object.entries(libraryPaths))
    writeFileSync(
      join(folder, `${name.split('/')[1] ?? 'index'}.js`),
      `export * from ${JSON.stringify(source)}\n`,
    )
}
