/**
 * Builds the `synod` command, the node and the dashboard. The source layout is preserved, because these programs start
 * each other by path, and each command loads only the files that it needs.
 */
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { OutputChunk, PreRenderedChunk } from 'rolldown'
import { buildPages } from '../../dashboard/server/pages/build.ts'
import { licencesOf } from '../../dashboard/server/pages/licences.ts'
import { compile, root } from './compile.ts'
import { ownPackage } from './manifest.ts'

const programs = [
  'cluster/src/cli/main.ts',
  'cluster/src/launcher/main.ts',
  'cluster/src/node/main.ts',
  'dashboard/server/main.ts',
  'dashboard/server/pages/save-lab.ts',
]
const start = `#!/usr/bin/env node
import './node-version.js'
await import('./cluster/src/cli/main.js')
`
/** The templates that `new-app` and `lab --init` copy. */
const examples = [
  'cluster/examples/new-app',
  'cluster/examples/agent',
  'cluster/examples/billing',
  'cluster/examples/delivery',
  'cluster/examples/lab-commit.ts',
]

/**
 * OpenTelemetry is bundled. As a dependency, it would add 19 MB to each installation, and its API version could conflict
 * with the application's SDK. The collector also relies on the behavior of the tested exporter version. The S3 client
 * (21 MB as a dependency), age, acorn and croner are bundled too, because the library has its own copies.
 */
const external =
  /^(?!@(synod|opentelemetry|aws|aws-sdk|smithy|noble|scure)\/|(acorn|croner|age-encryption|tslib|bowser)$)[^./#]/

/** Package managers omit or prune folders named `node_modules`. */
function entryFileNames({ name }: PreRenderedChunk): string {
  return `${name.replace(/^.*node_modules\//, 'vendor/')}.js`
}

/** `scratch`: a temporary folder for the dashboard's build. */
export async function buildCli(folder: string, scratch: string): Promise<OutputChunk[]> {
  const layout = { preserveModules: true, preserveModulesRoot: root, entryFileNames, external }
  const chunks = await compile({ input: programs, plugins: [compiledPrograms], dir: folder, ...layout })
  const certificates = await bundleCertificates(folder)
  await compile({ input: 'cluster/packages/node-version.ts', define: ownPackage, dir: folder })
  writeFileSync(join(folder, 'synod.js'), start)
  chmodSync(join(folder, 'synod.js'), 0o755)
  for (const part of ['cluster', 'dashboard']) writeVersion(part, folder)
  for (const example of examples) cpSync(join(root, example), join(folder, example), { recursive: true })
  cpSync(await buildPages(scratch), join(folder, 'dashboard', 'pages'), { recursive: true })
  execFileSync(process.execPath, [
    join(root, 'dashboard/server/pages/save-lab.ts'),
    join(folder, 'dashboard', 'lab.html'),
  ])
  return [...chunks.filter(({ fileName }) => fileName !== `${certificatesModule}.js`), ...certificates]
}

const certificatesModule = 'cluster/src/launcher/certificates'

/**
 * Replaces the certificate generator with a bundle, so that applications do not install its X.509 library. That library
 * registers its algorithms on import, so side effects must be kept.
 */
function bundleCertificates(folder: string): Promise<OutputChunk[]> {
  return compile({
    input: { [certificatesModule]: `${certificatesModule}.ts` },
    external: /^node:/,
    plugins: [{ name: 'side-effects', transform: code => ({ code, moduleSideEffects: true }) }],
    dir: folder,
  })
}

/** Writes the licences of the code in `chunks` and of the dashboard's pages in the folder `cli`. */
export function writeLicences(file: string, chunks: readonly OutputChunk[], cli: string): void {
  const sections = [
    'Third-party code in the library and the CLI\n',
    licencesOf(chunks.flatMap(({ moduleIds }) => moduleIds)),
    'Third-party code and fonts in the dashboard\n',
    readFileSync(join(cli, 'dashboard/pages/assets/licenses.txt'), 'utf8'),
  ]
  writeFileSync(file, sections.join('\n'))
}

/** Programs read their version from the `package.json` of their part. */
function writeVersion(part: string, folder: string): void {
  const { version, type } = JSON.parse(readFileSync(join(root, part, 'package.json'), 'utf8'))
  writeFileSync(join(folder, part, 'package.json'), `${JSON.stringify({ version, type })}\n`)
}

/** Programs that are started by their paths are JavaScript here. */
const compiledPrograms = {
  name: 'compiled-programs',
  transform: (code: string) => code.replace(/(new URL\('[^']+)\.ts(', import\.meta\.url\))/g, '$1.js$2'),
}
