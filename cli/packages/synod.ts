/**
 * Bundles the library and the programs together, so that the package has one copy of each module. The programs in
 * `synod-cli/` import the chunks in `synod/`. The library imports nothing from `synod-cli/`.
 */
import { writeFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { join } from 'node:path'
import type { OutputChunk, Plugin, PreRenderedChunk } from 'rolldown'
import { esmExternalRequirePlugin } from 'rolldown/plugins'
import { compile } from './compile.ts'
import { installedFirst } from './installed-first.ts'
import { ownPackage } from './manifest.ts'
import { bundledMsgpackr, privateGlobals } from './private-modules.ts'
import { sourcePath, sourcePaths } from './source-paths.ts'

export const entries = {
  index: 'library/src/index.ts',
  client: 'cluster/src/client/index.ts',
  'better-auth': 'library/src/better-auth/index.ts',
}

/** They start each other by path, so they keep their places in the source layout. */
const programs: readonly string[] = [
  'cli/src/main',
  'cluster/src/launcher/main',
  'cluster/src/node/main',
  'cli/src/playwright/supervisor',
  'dashboard/server/main',
  'dashboard/server/pages/save-lab',
]

/**
 * The first loads a native addon, and the second is the application's own. Only the programs import the others. The
 * remaining declared dependencies go through `installedFirst`. Undeclared ones are only bundled, so that they cannot conflict
 * with an application's versions, and the unused parts of OpenTelemetry and the S3 client are not installed.
 */
const external = /^(better-sqlite3|better-auth|commander|csv-parse|jiti|picocolors|protobufjs)(\/|$)/

function isProgramCode(file: string): boolean {
  return /^(dashboard|cli\/src|cluster\/src\/launcher)\//.test(sourcePath(file))
}

/** The X.509 library registers its algorithms on import. */
const certificateSideEffects: Plugin = {
  name: 'certificate-side-effects',
  transform: {
    filter: { id: /node_modules[\\/](@abraham|@peculiar|asn1js|tsyringe)[\\/]/ },
    handler: code => ({ code, moduleSideEffects: true }),
  },
}

/**
 * Applications are bundled, too, as modules or as CommonJS. What would look for a file beside the code then finds another
 * one, or none. So packages of others import what they would require, and do not ask for their optional parts.
 */
const bundled = {
  plugins: [
    installedFirst(),
    bundledMsgpackr,
    privateGlobals,
    certificateSideEffects,
    sourcePaths('synod-cli', isProgramCode),
    esmExternalRequirePlugin({ external: builtinModules.flatMap(name => [name, `node:${name}`]) }),
  ],
  define: {
    ...ownPackage,
    'process.env.WS_NO_BUFFER_UTIL': '"1"',
    'process.env.WS_NO_UTF_8_VALIDATE': '"1"',
    // Pino asks for it when it starts workers, which nodes do not need.
    'require.main': 'undefined',
  },
}

function chunkFileNames({ moduleIds }: PreRenderedChunk): string {
  return `${moduleIds.some(isProgramCode) ? 'synod-cli' : 'synod'}/chunk-[name].js`
}

/** Writes all JavaScript modules of the package into `dist`. */
export async function buildCode(dist: string): Promise<OutputChunk[]> {
  const input = {
    'synod/index-api': entries.index,
    'synod/client-api': entries.client,
    'synod/better-auth-api': entries['better-auth'],
    'synod/node-version': 'cli/packages/node-version.ts',
    ...Object.fromEntries(programs.map(program => [`synod-cli/${program}`, `${program}.ts`])),
  }
  const chunks = await compile({ input, external, dir: dist, chunkFileNames, ...bundled })
  checkLibraryImports(chunks)
  for (const name of Object.keys(entries)) {
    writeFileSync(
      join(dist, 'synod', `${name}.js`),
      `import './node-version.js'\nexport * from './${name}-api.js'\n`,
    )
  }
  return chunks
}

/** An application's bundler follows every import of the library, including those that never run. */
function checkLibraryImports(chunks: readonly OutputChunk[]): void {
  const reached = new Set(Object.keys(entries).map(name => `synod/${name}-api.js`))
  for (const file of reached) {
    const { imports = [], dynamicImports = [] } = chunks.find(({ fileName }) => fileName === file) ?? {}
    for (const imported of [...imports, ...dynamicImports]) {
      // The other entry points must work without this optional peer.
      if (file === 'synod/better-auth-api.js' && imported.startsWith('better-auth/')) continue
      if (imported.startsWith('synod-cli/') || (external.test(imported) && imported !== 'better-sqlite3'))
        throw new Error(`${file} is part of the library, and must not import ${imported}`)
      reached.add(imported)
    }
  }
}
