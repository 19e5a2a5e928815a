/** Runs inside the built package, and loads the installed copy of a dependency. See `installed-first.ts`. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'

/** An application's bundle would resolve the application's dependencies instead of Synod's. */
const isInPackage: boolean = /\/dist\/synod\/chunk-[^/]+$/.test(import.meta.url)
/** Jest runs the package in another realm, with a `require` that can neither load ES modules nor reload a module. */
const isInMainRealm: boolean = process.getBuiltinModule('node:path').join instanceof Function

/** Packages whose state Synod must not share with the application, and the globals in which they keep some of it. */
const privatePackages: Readonly<Record<string, readonly string[]>> = {
  zod: ['__zod_globalConfig', '__zod_globalRegistry'],
}

/** Returns the exports of the module `id`, or `undefined` if the fallback copy must run. */
export function loadInstalled(id: string, major: number): unknown {
  if (!isInPackage || !isInMainRealm) return undefined
  // Bundlers would follow or replace an imported `createRequire`.
  const load = process.getBuiltinModule('node:module').createRequire(import.meta.url)
  try {
    const { folder, version } = packageOf(load.resolve(id))
    if (!version.startsWith(`${major}.`))
      throw new Error(`its version is ${version}, and Synod needs ${major}.x`)
    const globals = privatePackages[id]
    if (globals === undefined) return load(id)
    const cachedFiles = (): string[] => Object.keys(load.cache).filter(file => file.startsWith(folder + sep))
    const reload = (): unknown => withoutProperties(load.cache, cachedFiles, () => load(id))
    return withoutProperties(globalThis, () => globals, reload)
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
function packageOf(path: string): { folder: string; version: string } {
  const folder = dirname(path)
  if (folder === path) throw new Error('it has no version')
  const manifest = join(folder, 'package.json')
  const version = existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).version
  return version ? { folder, version } : packageOf(folder)
}

/** Hides the properties while `run` runs, and discards those that it adds in their place. */
function withoutProperties(
  target: Record<string, unknown>,
  keys: () => readonly string[],
  run: () => unknown,
): unknown {
  const saved = Object.fromEntries(keys().flatMap(key => (key in target ? [[key, target[key]]] : [])))
  for (const key of keys()) delete target[key]
  try {
    return run()
  } finally {
    for (const key of keys()) delete target[key]
    Object.assign(target, saved)
  }
}
