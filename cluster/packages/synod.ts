/** The package `synod`, for applications: few files of code, so that it loads fast, and one of types. */
import { writeFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { join } from 'node:path'
import { esmExternalRequirePlugin } from 'rolldown/plugins'
import { compile, importedBy } from './compile.ts'
import { declare } from './declarations.ts'
import { licencesOf } from './licences.ts'
import { describe, ownPackage } from './manifest.ts'
import { bundledMsgpackr, privateZod } from './private-modules.ts'

const api = 'cluster/src/app/index.ts'

/** They load binaries while they run. */
const apart = /^(better-sqlite3|msgpackr)(\/|$)/

/**
 * Applications are bundled, too, as modules or as CommonJS. What would look for a file beside the code then finds another
 * one, or none. So packages of others import what they would require, and do not ask for their optional parts.
 */
const bundled = {
  plugins: [
    bundledMsgpackr,
    privateZod,
    esmExternalRequirePlugin({ external: builtinModules.flatMap(name => [name, `node:${name}`]) }),
  ],
  define: {
    ...ownPackage('synod'),
    'process.env.WS_NO_BUFFER_UTIL': '"1"',
    'process.env.WS_NO_UTF_8_VALIDATE': '"1"',
    // Pino asks for it when it starts workers, which nodes do not need.
    'require.main': 'undefined',
  },
}

export async function buildSynod(folder: string): Promise<void> {
  const input = { app: api, 'node-version': 'cluster/packages/node-version.ts' }
  const chunks = await compile({ input, external: apart, dir: folder, ...bundled })
  writeFileSync(join(folder, 'index.js'), "import './node-version.js'\nexport * from './app.js'\n")
  writeFileSync(join(folder, 'LICENCES-OF-OTHERS.txt'), licencesOf(chunks))
  await declare(api, folder)
  // The installed msgpackr supplies the native addon for the bundled copy.
  describe(folder, [...importedBy(chunks), 'msgpackr'], {
    name: 'synod',
    description: 'Durable, replicated, transactional actors in the processes of an application',
    exports: { '.': { types: './index.d.ts', default: './index.js' } },
    peerDependencies: { '@types/node': '>=22' },
    peerDependenciesMeta: { '@types/node': { optional: true } },
  })
}
