/** [MG14] Imports a source file that was written for a compiler or a bundler. */
import { existsSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { createPathsMatcher, getTsconfig, parseTsconfig, type TsConfigResult } from 'get-tsconfig'
import { createJiti, type Jiti } from 'jiti'

/** These packages only make a bundler reject an import from the wrong side, and Next.js does not need them installed. */
const markerPackages = { 'server-only': {}, 'client-only': {} }

export async function importCompiled(path: string): Promise<object> {
  const compiler = createJiti(path, { fsCache: false })
  const jiti: Jiti = createJiti(path, {
    fsCache: false,
    // The automatic runtime would import React, which the project may not use.
    jsx: { runtime: 'classic', throwIfNamespace: false },
    tsconfigPaths: true,
    alias: Object.fromEntries(otherConfigs(dirname(path)).flatMap(aliasesOf)),
    virtualModules: markerPackages,
    transform: file => ({
      code: compiler.transform({ ...file, babel: { plugins: [tsxImports(jiti, file.filename ?? path)] } }),
    }),
  })
  return await jiti.import(path)
}

/** A Babel plugin. `tsc` lets `./view.js` stand for `view.tsx`, which jiti finds only as `./view.jsx`. */
function tsxImports(jiti: Jiti, importer: string): object {
  type Statement = { readonly node: { readonly source?: { value: string } | null } }
  const rewrite = ({ node: { source } }: Statement): void => {
    const exists = (id: string): boolean =>
      jiti.esmResolve(id, { parentURL: pathToFileURL(importer), try: true }) !== undefined
    if (source?.value.endsWith('.js') && !exists(source.value) && exists(`${source.value}x`))
      source.value += 'x'
  }
  return { visitor: { 'ImportDeclaration|ExportDeclaration': rewrite } }
}

/** jiti reads only `tsconfig.json`. Vite keeps `paths` in a file that it references, and Next.js also uses `jsconfig.json`. */
function otherConfigs(folder: string): TsConfigResult[] {
  const main = getTsconfig(folder) ?? getTsconfig(folder, 'jsconfig.json')
  if (main === null) return []
  const referenced = (main.config.references ?? [])
    .map(({ path }) => join(dirname(main.path), path))
    .filter(path => existsSync(path) && statSync(path).isFile())
    .map(path => ({ path, config: parseTsconfig(path) }))
  return main.path.endsWith('jsconfig.json') ? [main, ...referenced] : referenced
}

function aliasesOf(config: TsConfigResult): [prefix: string, target: string][] {
  const targetsOf = createPathsMatcher(config)
  return Object.keys(config.config.compilerOptions?.paths ?? {}).flatMap(pattern => {
    const prefix = pattern.replace(/\*$/, '')
    const [target] = prefix === '' ? [] : (targetsOf?.(prefix) ?? [])
    return target === undefined ? [] : [[prefix.replace(/\/$/, ''), target]]
  })
}
