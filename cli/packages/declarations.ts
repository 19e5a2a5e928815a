/** Bundles the type declarations of the entry points, with their docstrings. */
import { execFileSync } from 'node:child_process'
import { existsSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { type OutputOptions, rolldown } from 'rolldown'
import { dts } from 'rolldown-plugin-dts'
import { importedBy, others, root } from './compile.ts'
import { withoutPeers } from './manifest.ts'

/** Output name → source file, relative to the repository and listed in `tsconfig.json`. */
type Entries = Readonly<Record<string, string>>

/** The two sets of entry points share no file, so that a page needs no types of Node.js. */
export async function declare(forNode: Entries, forBrowsers: Entries, folder: string): Promise<void> {
  const types = join(folder, 'types')
  const tsc = join(root, 'node_modules', '.bin', 'tsc')
  execFileSync(tsc, ['--project', import.meta.dirname, '--outDir', types], { stdio: 'inherit' })
  const manual = '// The manual is in this package. Its index is docs/README.md.'
  // The types name Node's, which a compiler otherwise reads only for programs that ask for them.
  await bundleTypes(forNode, types, { dir: folder, banner: `/// <reference types="node" />\n${manual}` })
  await bundleTypes(forBrowsers, types, { dir: folder, banner: manual })
  rmSync(types, { recursive: true })
}

async function bundleTypes(entries: Entries, types: string, options: OutputOptions): Promise<void> {
  const bundle = await rolldown({
    // Comments in the output name source paths, which must not include the temporary folder.
    cwd: types,
    input: Object.fromEntries(
      Object.entries(entries).map(([name, file]) => [name, join(types, declarationOf(file))]),
    ),
    external: others,
    treeshake: { moduleSideEffects: false },
    checks: { pluginTimings: false },
    plugins: [places(types), dts({ dtsOnly: true, tsconfig: false, generator: 'oxc' })],
  })
  const { output } = await bundle.write(options)
  await bundle.close()
  // The library bundles its dependencies, so an application need not have their types.
  const packages = withoutPeers(importedBy(output.filter(file => file.type === 'chunk')))
  if (packages.length > 0)
    throw new Error(`the public types import ${packages.join(', ')}: mark those members as internal`)
}

/** The compiler leaves the imports in declarations as they are in the sources. */
function places(types: string) {
  return {
    name: 'places',
    // Before the plugin for types: where `node_modules` leads to our sources, it would read these.
    resolveId: {
      order: 'pre' as const,
      handler(id: string, importer = '') {
        const [, owner, path = ''] = /^@synod\/(\w+)(.*?)(?:\.ts)?$/.exec(id) ?? []
        if (owner !== undefined)
          return ['.d.ts', '/index.d.ts'].map(end => join(types, owner, `src${path}${end}`)).find(existsSync)
        return id.startsWith('.') ? resolve(dirname(importer), declarationOf(id)) : undefined
      },
    },
  }
}

const declarationOf = (file: string) => file.replace(/(?<!\.d)\.ts$/, '.d.ts')
