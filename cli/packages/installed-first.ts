/**
 * A build plugin that makes the package run the installed copies of its dependencies, so that a user's security update
 * takes effect. Each import becomes a call of `loadInstalled`, with a bundled fallback that is evaluated only if needed.
 *
 * Plain imports would break applications' own builds. In an ES module from esbuild, ws, pino and yaml cannot `require`
 * Node's modules; Jest cannot `require` nanoid; and Vite's `noExternal: ['synod']` leaves all of them out of the bundle.
 */
import { join } from 'node:path'
import type { OutputChunk, Plugin } from 'rolldown'
import { packageName } from './compile.ts'
import { manifest, testedVersions } from './manifest.ts'
import { sourcePath } from './source-paths.ts'

const prefix = '\0installed:'
const loader = join(import.meta.dirname, 'load-installed.ts')

export function installedFirst(): Plugin {
  const fallbacks = new Map<string, string>()
  return {
    name: 'installed-first',
    async resolveId(id: string, importer = ''): Promise<string | null> {
      if (!Object.hasOwn(manifest.dependencies, packageName(id))) return null
      // A fallback copy imports other fallback copies.
      if (sourcePath(importer).includes('node_modules/')) return null
      const fallback = await this.resolve(id, importer)
      if (fallback === null) throw new Error(`${importer} cannot resolve ${id}`)
      fallbacks.set(prefix + id, fallback.id)
      return prefix + id
    },
    load(id: string): string | null {
      if (!fallbacks.has(id)) return null
      const name = id.slice(prefix.length)
      const version = testedVersions[packageName(name)] ?? ''
      const installed = `require(${JSON.stringify(loader)})`
      const fallback = `require(${JSON.stringify(fallbacks.get(id))})`
      return `module.exports = ${installed}.loadInstalled('${name}', ${Number.parseInt(version, 10)}) ?? ${fallback}`
    },
  }
}

/** The names of the packages that the code loads with `loadInstalled`. */
export function loadedBy(chunks: readonly OutputChunk[]): string[] {
  const ids = chunks.flatMap(({ moduleIds }) => moduleIds).filter(id => id.startsWith(prefix))
  return ids.map(id => packageName(id.slice(prefix.length)))
}
