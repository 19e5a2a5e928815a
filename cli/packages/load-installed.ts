/** Runs inside the built package, and loads the installed copy of a dependency. See `installed-first.ts`. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** An application's bundle would resolve the application's dependencies instead of Synod's. */
const isInPackage: boolean = /\/dist\/synod\/chunk-[^/]+$/.test(import.meta.url)
/** Jest runs the package in another realm, with a `require` that cannot load ES modules. */
const isInMainRealm: boolean = process.getBuiltinModule('node:path').join instanceof Function

/** Returns the exports of the module `id`, or `undefined` if the fallback copy must run. */
export function loadInstalled(id: string, major: number): unknown {
  if (!isInPackage || !isInMainRealm) return undefined
  // Bundlers would follow or replace an imported `createRequire`.
  const load = process.getBuiltinModule('node:module').createRequire(import.meta.url)
  try {
    const version = versionOf(load.resolve(id))
    if (!version.startsWith(`${major}.`))
      throw new Error(`its version is ${version}, and Synod needs ${major}.x`)
    return load(id)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    // A deployment that copies only statically imported files, such as Next.js's standalone output, omits the package.
    if (code !== 'MODULE_NOT_FOUND')
      process.emitWarning(
        `Synod runs its bundled copy of ${id}, because the installed one is unusable: ${message}`,
        {
          code: 'SYNOD_BUNDLED_DEPENDENCY',
        },
      )
    return undefined
  }
}

/** Not every package exports its manifest, and a subfolder can have a manifest without a version. */
function versionOf(path: string): string {
  const folder = dirname(path)
  if (folder === path) throw new Error('it has no version')
  const manifest = join(folder, 'package.json')
  const version = existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).version
  return version || versionOf(folder)
}
